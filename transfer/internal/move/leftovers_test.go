package move

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func tempName(suffix string) string { return store.TempPrefix + strings.Repeat("a", 32) + suffix }

func TestMeetTemporary(t *testing.T) {
	partial := tempName("-5.3" + store.TempSuffix)
	for name, c := range map[string]struct {
		key           string
		age           time.Duration
		calls         string
		late, suspect bool
	}{
		"of this pass":      {partial, 0, "removeTemp=0", false, false},
		"possibly in use":   {partial, 19 * time.Minute, "removeTemp=0", false, true},
		"abandoned":         {partial, 21 * time.Minute, "removeTemp=1", false, false},
		"the move's marker": {markerOf("a/"), time.Hour, "removeTemp=0", false, false},
		"another's marker":  {markerOf("c/"), 19 * time.Minute, "removeTemp=0", false, false},
		"a claim":           {tempName(claimSuffix), 0, "removeTemp=1", false, false},
		"a turn":            {tempName(turnSuffix), 0, "removeTemp=1", false, false},
		"an intent":         {intentsOf(testKey) + "-5.3" + store.TempSuffix, 0, "removeTemp=0", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(func(s *scene) { s.Skew = -time.Hour })
			late, suspect := s.MeetTemporary(s, &store.Object{Key: c.key, ModTime: s.now.Add(s.Skew - c.age)})
			if (late != nil) != c.late || suspect != c.suspect {
				t.Errorf("MeetTemporary() = %v, %t; want a record: %t, and %t", late, suspect, c.late, c.suspect)
			}
			s.wantCalls(t, c.calls)
		})
	}
}

func TestOnlyClaimsAreRemovedAfterATakeover(t *testing.T) {
	for name, c := range map[string]struct {
		change step
		calls  string
	}{
		"the first owner": {ordinary, "dst.list=0"},
		"a later owner":   {takeover, "dst.list=2 removeTemp=1"},
		"costly listings": {all(takeover, func(s *scene) { s.to.able.ListsByKeys = false }), "dst.list=0"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(c.change)
			for _, key := range []string{tempName(claimSuffix), markerOf("c/"), store.TempPrefix + "a user's" + claimSuffix} {
				s.to.add(&store.Object{Key: key})
			}
			task := s.newTask(t)
			for _, dir := range []string{"", "", "d/"} {
				task.removeClaims(t.Context(), dir)
			}
			s.wantCalls(t, c.calls)
		})
	}
}
