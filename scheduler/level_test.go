package scheduler

import (
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// knowingLog is a log whose members know levels of the state.
type knowingLog struct {
	*fakeLog
	common atomic.Int64
}

func (l *knowingLog) Level() (int, string) { return int(l.common.Load()), "old" }

// TestLevelIsRaised raises the state when the last node knows more, and not past what the operator allows.
// Neither an old node nor the operator can hold it below fsm.MinLevel.
func TestLevelIsRaised(t *testing.T) {
	log := &knowingLog{}
	bubble(t, func(t *testing.T, r *rig) {
		want := func(level int) {
			t.Helper()
			if got := r.log.machine.Level(); got != level {
				t.Errorf("level %d, want %d", got, level)
			}
		}
		after(3 * levelInterval)
		want(fsm.MinLevel)
		r.log.apply(t, fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxLevel: "0"}})
		log.common.Store(fsm.MaxLevel + 1) // as of a version after this one
		after(3 * levelInterval)
		want(fsm.MinLevel)
		r.log.apply(t, fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxLevel: ""}})
		after(3 * levelInterval)
		want(fsm.MaxLevel)
		log.common.Store(0) // nothing takes it back
		after(3 * levelInterval)
		want(fsm.MaxLevel)
	}, func(cfg *LeaderConfig) {
		log.fakeLog = cfg.Log.(*fakeLog)
		cfg.Log = log
	})
}

// TestLevelBeforeWork has a leader whose nodes all know the level raise it before it takes any command.
func TestLevelBeforeWork(t *testing.T) {
	log := &knowingLog{}
	log.common.Store(fsm.MaxLevel)
	bubble(t, func(t *testing.T, r *rig) {
		if err := r.leader.Ready(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := r.log.machine.Level(); got != fsm.MaxLevel {
			t.Errorf("Level() = %d, want %d", got, fsm.MaxLevel)
		}
	}, func(cfg *LeaderConfig) {
		log.fakeLog = cfg.Log.(*fakeLog)
		cfg.Log = log
	})
}
