//go:build integration

package histories_test

import (
	"crypto/md5"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	"github.com/bucketbrigade/brigade/test/fakes/oss"
)

// The history spans several listing pages, and its records several segments. A real server would
// take minutes to store it.
func TestLongHistoryIsReportedInFull(t *testing.T) {
	const entries = 3000
	server, opts, endpoint := oss.Start(t)
	src, dst := server.NewBucket("source"), server.NewBucket("destination")
	src.SetVersioning("Enabled")
	dst.SetVersioning("Enabled")
	key := strings.Repeat("k", 1000)
	for i := range entries / 2 {
		data := fmt.Append(nil, i)
		must(t, src.Put(&memory.Object{Key: key, Data: data, ETag: fmt.Sprintf("%X", md5.Sum(data)), Modified: time.Now()}, nil))
		src.AddMarker(key, time.Now())
	}
	env := append(driver.Credentials(opts.AccessKey, opts.SecretKey, "SRC", "DST"), "XDG_STATE_HOME="+t.TempDir())
	w := &world{T: t, src: bucket{name: "source"}, program: driver.Program{Path: program, Env: env}}
	options := "/?region=" + opts.Region + "&endpoint=" + endpoint
	for _, state := range []string{"copied", "present"} {
		w.exec(0, "copy", "oss://source"+options, "oss://destination"+options, "--versions", "all")
		w.wantStates(key, strings.TrimSpace(strings.Repeat(state+" ", entries)))
	}
	if got := len(dst.History(key)); got != entries {
		t.Errorf("the destination has %d entries, want %d", got, entries)
	}
}
