package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestRetriesAvoidOlderNodes: during a rolling upgrade the retry of what failed goes to a node that knows how to prove it, and waits for one. The
// first release would take objects that were found altered for copied.
func TestRetriesAvoidOlderNodes(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		old, fresh := r.puppet("a", 2), r.puppet("b", 2)
		old.level = 0
		r.submit("a", 0)
		r.fails(old, "mismatch")
		r.must(fsm.RetryJob{Job: "a", Nonce: nonceOf("a")})
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			if as := old.poll().Assignments; len(as) > 0 {
				t.Fatalf("the older node was given %+v", as[0].Task)
			}
		}
		if as := fresh.work(); !as[0].Task.Retry {
			t.Errorf("the other node was given %+v", as[0].Task)
		}
	})
}

// TestRetriesGoToNodesOfLevelOne checks that only the first release is excluded from retries.
func TestRetriesGoToNodesOfLevelOne(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		node := r.puppet("a", 2)
		node.level = 1
		r.submit("a", 0)
		r.fails(node, "mismatch")
		r.must(fsm.RetryJob{Job: "a", Nonce: nonceOf("a")})
		if as := node.work(); !as[0].Task.Retry {
			t.Errorf("the node was assigned %+v, want the retry", as[0].Task)
		}
	})
}
