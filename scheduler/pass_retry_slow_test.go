//go:build integration

package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestRetriesKeepTheNextPass: a retry is no pass, so the next one comes when it would have, or right after a retry that took until then.
func TestRetriesKeepTheNextPass(t *testing.T) {
	for name, s := range map[string]fsm.Schedule{"interval": {Every: int64(2 * time.Hour)}, "crontab": {Cron: "0 */2 * * *"}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				r.follows(p, s)
				after(time.Until(time.Unix(0, r.job("a").NextAt)))
				r.fails(p, "auth")
				due := r.job("a").NextAt
				retry := func() { r.must(fsm.RetryJob{Job: "a", Nonce: nonceOf("a"), At: time.Now().UnixNano()}) }

				after(time.Hour)
				retry()
				r.fails(p, "auth")
				if next := r.job("a").NextAt; next != due {
					t.Fatalf("the next pass was to begin at %v, and after a retry at %v", time.Unix(0, due), time.Unix(0, next))
				}
				after(time.Minute)
				retry()
				after(time.Until(time.Unix(0, due)))
				ended := r.fails(p, "auth")
				if late := r.passes(p, 3).Sub(ended); late > time.Minute {
					t.Errorf("the pass that came due during a retry began %v after it", late)
				}
			})
		})
	}
}
