//go:build integration

package localcmd_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// TestStopAfter: each run copies four objects of nine bytes, and reports exactly those.
func TestStopAfter(t *testing.T) {
	t.Parallel()
	keys, list := "", filepath.Join(t.TempDir(), "keys")
	for i := range 10 {
		keys += fmt.Sprintf("d/%d\n", i)
	}
	treetest.Rewrite(t, list, keys)
	for name, flags := range map[string][]string{
		"objects": {"--stop-after", "objects=4"},
		"bytes":   {"--set", "stop_after.bytes=28"},
		"list":    {"--stop-after", "objects=4", "--set", "filter.keys_from=" + list, "--bandwidth", "1M", "--concurrency", "2"},
	} {
		t.Run(name, func(t *testing.T) {
			b := treetest.NewBench(t)
			args := append([]string{"import", b.Src, b.Dst}, flags...)
			for _, want := range []int{4, 8} {
				d := b.Document(exitcode.Fatal, args...)
				there, _ := os.ReadDir(filepath.Join(b.Dst, "d"))
				if d.Class != fsm.StopAfterClass || d.Objects.Copied != int64(want) || len(there) != want {
					t.Fatalf("%d files, want %d: %+v", len(there), want, d)
				}
			}
			b.Document(exitcode.OK, args...)
			b.CheckCopied()
			b.Document(exitcode.OK, append(args, "--stop-after", "objects=1")...) // what is skipped does not count
		})
	}
}

// TestStopAfterCountsURLsWithoutALength: neither the list nor the server tells a size.
func TestStopAfterCountsURLsWithoutALength(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.(http.Flusher).Flush()
		fmt.Fprint(w, "ten bytes.")
	}))
	defer server.Close()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	urls, list := "", filepath.Join(b.Dir, "urls")
	for i := range 10 {
		urls += fmt.Sprintf("%s/%d\n", server.URL, i)
	}
	treetest.Rewrite(t, list, urls)
	if d := b.Document(exitcode.Fatal, "import", "urllist:"+list, b.Dst, "--stop-after", "bytes=35"); d.Class != fsm.StopAfterClass || d.Objects.Copied != 4 {
		t.Errorf("want four objects: %+v", d)
	}
}

func TestImportWaitsForItsWindow(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	day := time.Now().UTC().AddDate(0, 0, 3)
	go func() {
		said := "is waiting: outside its time window until " + day.Format("Mon 2006-01-02") + " 00:00 UTC"
		for t.Context().Err() == nil && !strings.Contains(b.Stderr.String(), said) {
			time.Sleep(5 * time.Millisecond)
		}
		b.Signals <- os.Interrupt
	}()
	b.Run(exitcode.Interrupted, "import", b.Src, b.Dst, "--window", day.Format("Mon UTC"))
	if d := b.Document(exitcode.OK, "import", b.Src, b.Dst); d.Pass != 1 || d.Objects.Copied != 10 || d.Objects.Recovered != 0 {
		t.Errorf("without the window: %+v", d)
	}
}

func TestStopsRefused(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for flags, want := range map[string]string{
		"–window Sat": "typographic dash",
		"--window=":   "has no value", "--window=22:00-06:00": "time zone", "--stop-after=10m": "does not specify the kind of limit", "--stop-after=byte=1": `"bytes"`,
		"--stop-after=objects=0": "or off", "--stop-after=duration=8": "8h", "--type=verify --stop-after=bytes=1": "copies nothing",
	} {
		if _, said := b.Run(exitcode.Usage, append([]string{"import", b.Src, b.Dst}, strings.Fields(flags)...)...); !strings.Contains(said, want) {
			t.Errorf("import %s: stderr = %s, want it to contain %q", flags, said, want)
		}
	}
}
