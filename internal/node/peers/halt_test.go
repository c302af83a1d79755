package peers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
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

func TestVotesMayHaveMoved(t *testing.T) {
	type known = map[string]goneNode
	outlived, stopping := goneNode{Unobserved: true}, goneNode{Unobserved: true, Stopped: true}
	logged := cluster.Quorum{Source: "a", Down: []cluster.Member{{ID: "b"}, {ID: "c"}}}
	for name, test := range map[string]struct {
		q     cluster.Quorum
		known known
		want  bool
	}{
		"two voters outlived the source": {logged, known{"b": outlived, "c": outlived}, true},
		"one voter and a non-voter did":  {logged, known{"b": outlived, "spare": outlived}, false},
		"the source saw them crash":      {logged, known{"b": {}, "c": {}}, false},
		"all stopped at once":            {logged, known{"b": stopping, "c": stopping}, false},
		"a worker saw crashes":           {cluster.Quorum{Down: logged.Down}, nil, false},
		"a worker saw a clean stop":      {cluster.Quorum{Down: []cluster.Member{{}, {Stopped: true}}}, nil, true},
	} {
		if got := votesMayHaveMoved(test.q, test.known); got != test.want {
			t.Errorf("%s: votesMayHaveMoved() = %v, want %v", name, got, test.want)
		}
	}
}
