//go:build integration

package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestOddKeysAfterAnInterruption: keys that no file can have fail, each by itself, also for whoever takes over from a run that was
// killed; everything else arrives.
func TestOddKeysAfterAnInterruption(t *testing.T) {
	busy.Parallel(t)
	b, dst := newOSSBucket(t), filepath.Join(t.TempDir(), "dst")
	odd := []string{"a//b", "folder", "m/../n", "z//"} // a folder and a file cannot have one name
	keys := append([]string{"folder/x", "a/b"}, odd...)
	for i := range 120 {
		keys = append(keys, fmt.Sprintf("k%03d/f", i))
	}
	for _, key := range keys {
		if err := b.client.PutObject(key, strings.NewReader("content of "+key)); err != nil {
			t.Fatal(err)
		}
	}
	var reads atomic.Int64
	var killed atomic.Bool
	reached := make(chan struct{})
	b.onRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet || r.URL.RawQuery != "" || killed.Load() {
			return false
		}
		if n := reads.Add(1); n == 60 {
			close(reached)
		} else if n < 60 {
			return false
		}
		<-r.Context().Done() // until the run is killed
		return true
	})
	c := command{env: b.env("SRC")}
	args := []string{"import", b.location(""), dst, "--yes", "--json"}
	run := c.start(t, args...)
	select {
	case <-reached:
	case <-time.After(runTimeout):
		t.Fatal("the run read nothing")
	}
	run.Kill()
	killed.Store(true)
	d := c.run(t, args...).want(t, 3).document(t)
	if d.Objects["copied"] != int64(len(keys)-len(odd)) || d.Objects["failed"] != int64(len(odd)) || d.Tasks["lost"] != 0 {
		t.Errorf("%v, tasks %v, errors %v", d.Objects, d.Tasks, d.Errors)
	}
	for i := range 120 {
		if _, err := os.Stat(filepath.Join(dst, fmt.Sprintf("k%03d/f", i))); err != nil {
			t.Error(err)
		}
	}
	noTemporary(t, dst)
}
