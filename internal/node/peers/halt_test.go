package peers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

func TestHaltCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache haltCache
		searches := 0
		slow := func() *client.Halt {
			searches++
			halt := &client.Halt{Needed: searches}
			<-time.After(time.Second)
			return halt
		}
		for _, step := range []struct {
			name  string
			after time.Duration
			want  int // the number of the search whose result is returned; 0 for none
		}{
			{"the first search is late", 0, 0},
			{"it is still running", 0, 0},
			{"it has ended", time.Second, 1},
			{"the second is late", 2 * time.Second, 1},
			{"the last result is too old", time.Minute, 0},
			{"the third has ended", time.Second, 3},
		} {
			<-time.After(step.after)
			began, got := time.Now(), 0
			if halt := cache.get(haltFresh, slow); halt != nil {
				got = halt.Needed
			}
			if took := time.Since(began); got != step.want || took > haltWait {
				t.Errorf("%s: get() returned result %d after %v, want %d within %v", step.name, got, took, step.want, haltWait)
			}
		}
	})
}
