//go:build integration

package localcmd_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

func TestPlanMeasuresANAS(t *testing.T) {
	t.Parallel()
	const files, delay = 100, 5 * time.Millisecond
	source := t.TempDir()
	for i := range files {
		path := filepath.Join(source, fmt.Sprint("a/b/f", i))
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("x"), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	opts := slowfs.Options{Delay: delay, Cache: time.Hour}
	from, to := slowfs.New(t, source, opts), slowfs.New(t, t.TempDir(), opts)
	b := treetest.NewBench(t)
	b.App.Stores["file"] = file.Provider() // The bench's own hides the destination's optional interfaces.
	out, _ := b.Run(exitcode.OK, "plan", from.Dir, filepath.Join(to.Dir, "new"), "--json")
	var f plantext.Forecast
	if err := json.Unmarshal([]byte(out), &f); err != nil {
		t.Fatal(err)
	}
	if m := f.Measured; min(m.SourceLatency, m.DestinationLatency, m.Listing) < delay.Seconds() {
		t.Errorf("the plan measured %+v, want latencies and a listing of at least %v", m, delay)
	}
	if want := 4 * files * delay; time.Duration(f.Seconds)*time.Second < want {
		t.Errorf("the estimate is %d s, want at least the %v for which the directory is locked", f.Seconds, want)
	}
	stats := to.TakeStats()
	if stats.Total() >= files || stats.Calls["create"]+stats.Calls["mkdir"] > 0 {
		t.Errorf("the calls to the missing destination are %v, want no writes, and fewer calls than files", stats.Calls)
	}
	out, _ = b.Run(exitcode.OK, "plan", from.Dir, filepath.Join(to.Dir, "new"))
	output.Contains(t, "text", out, "measured listing speed: ", "writes to the file system are estimated from its latency")
}
