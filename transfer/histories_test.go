package transfer

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestHistoryCounts(t *testing.T) {
	removes := given(historiesAre("ab", "a-b"), func(s *scene) { s.job.RemoveStaleMarkers = true })
	sceneRows{
		{"new version", historiesAre("ab", "a"), "1 copied, 1 verified, 0 surplus"},
		{"unchecked version", given(historiesAre("ab", "a"), verifyBy("none")), "1 copied, 0 verified, 0 surplus"},
		{"equal", historiesAre("a", "a"), "0 copied, 0 verified, 0 surplus"},
		{"check", given(historiesAre("a", "a"), jobVerifies), "0 copied, 1 verified, 0 surplus"},
		{"stale marker", historiesAre("ab", "a-b"), "0 copied, 0 verified, 1 surplus"},
		{"removed", removes, "0 copied, 0 verified, 0 surplus"},
		{"a check removes nothing", given(removes, jobVerifies), "0 copied, 1 verified, 1 surplus"},
		{"nor does a protected pass", given(removes, cutoverAt(-1)), "0 copied, 0 verified, 1 surplus"},
	}.check(t, nil, func(s *scene) any {
		s.runTask()
		c := s.bench.totals
		return fmt.Sprintf("%d copied, %d verified, %d surplus", c.Copied, c.Verified, c.Surplus)
	})
}

func TestOwnsProtectedHistory(t *testing.T) {
	shared := given(historiesAre("b", "ab"), cutoverAt(-1), authorIs(AuthorJob))
	sceneRows{
		{"an entry has expired", nil, true},
		{"none has", historiesAre("a", "a"), false},
		{"not protected", keyIsUncovered, false},
		{"old source", jobIsRetired, false},
		{"only found equal", authorIs(AuthorEqual), false},
	}.check(t, shared, func(s *scene) any { return s.runTask().History.Own })
}

func TestAwaitLateWrites(t *testing.T) {
	justOpened := func(s *scene) { s.job.Histories.Opened = time.Now().Add(time.Hour) }
	shared := singleVersions
	sceneRows{
		{"first owner", justOpened, false},
		{"takeover", inTakeover, true},
		{"takeover of a list", given(inTakeover, func(s *scene) { s.task.Kind = List }), true},
		{"takeover of a scan", given(inTakeover, func(s *scene) { s.task.Kind = Scan }), false},
		{"takeover in a check", given(inTakeover, jobVerifies), false},
		{"just after an unfinished pass", given(failedEarlier, justOpened), true},
		{"long after it", failedEarlier, false},
	}.check(t, shared, func(s *scene) any {
		waited := false
		s.engine.Sleep = func(_ context.Context, d time.Duration) error {
			waited = d > 0
			return nil
		}
		err := s.awaitLateWrites(s.ctx)
		return valueOr(waited, err)
	})
}
