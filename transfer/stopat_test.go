package transfer

import (
	"errors"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestStopAtAnError: a job that is to stop does so at the first object that somebody has to look at, names it, and goes on with it once that is mended.
// What time may help is left to retries, and what a verify job finds is a result.
func TestStopAtAnError(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, kind string
		class      store.Class
		on, stops  bool
	}{
		{"no retry helps", "copy", store.Permanent, true, true},
		{"archived", "copy", store.Archived, true, true},
		{"not asked for", "copy", store.Permanent, false, false},
		{"may pass", "copy", store.Changed, true, false},
		{"differences", "verify", "", true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			src, dst := memstore.New(), memstore.New()
			fillStore(src, 30, 9)
			if c.class != "" {
				src.Fail(memstore.Fault{Op: "open", Key: "bad", Times: -1, Err: memstore.Error("open", "bad", c.class, "not this one")})
			}
			src.Set("bad", []byte("x"))
			b := newBench(t, src, dst)
			b.job.Type, b.job.StopOnError = c.kind, c.on
			b.todo = []Task{{ID: 1000, Kind: Scan}}
			var err error
			for i := 0; i < len(b.todo) && err == nil; i++ {
				_, err = b.one(&b.todo[i])
			}
			if !c.stops {
				if err != nil || b.totals.Failed == 0 {
					t.Errorf("totals = %+v, error = %v; want failed objects and no error", b.totals, err)
				}
				return
			}
			var stop *JobError
			if !errors.As(err, &stop) || stop.Class != c.class || !strings.HasPrefix(err.Error(), `"bad" failed and on_error is set to stop: `) ||
				!strings.Contains(err.Error(), "not this one") || b.totals.Failed != 0 {
				t.Fatalf("totals = %+v, error = %v; want 0 failed and a JobError of class %v that names the key and the cause", b.totals, err, c.class)
			}
			src.Faults = nil
			last := b.todo[len(b.todo)-1]
			last.Takeover = true
			if _, err := b.one(&last); err != nil {
				t.Fatal(err)
			}
			b.equal(src, dst)
		})
	}
}
