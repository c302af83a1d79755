package notices

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"testing"
	"time"
)

func TestAllClearIsRetriedUntilItIsQueued(t *testing.T) {
	now, calls := time.Now(), 0
	var result error
	a := NewNoLeaderAlerter(NoLeaderConfig{
		Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler), File: t.TempDir() + "/alarm",
		Resolve: func(context.Context, NoLeaderAlarm) error {
			calls++
			return result
		},
	})
	a.setUnresolved(NoLeaderAlarm{ID: "outage"})
	for _, step := range []struct {
		name   string
		after  time.Duration
		result error
		calls  int
		saved  string
	}{
		{"a failure", 0, errors.New("no quorum"), 1, "outage"},
		{"during the backoff", minAlertBackoff - 1, nil, 1, "outage"},
		{"the retry", 1, nil, 2, ""},
		{"afterward", time.Hour, nil, 2, ""},
	} {
		now, result = now.Add(step.after), step.result
		a.resolve(t.Context())
		if saved := loadAlarm(a.cfg.File).ID; calls != step.calls || saved != step.saved {
			t.Errorf("%s: %d calls with %q saved, want %d and %q", step.name, calls, saved, step.calls, step.saved)
		}
	}
	if _, err := os.Stat(a.cfg.File); err == nil {
		t.Error("the file still exists after the all-clear, want it removed")
	}
}

func TestAllClearKeepsANewerAlarm(t *testing.T) {
	a := NewNoLeaderAlerter(NoLeaderConfig{Now: time.Now})
	a.cfg.Resolve = func(context.Context, NoLeaderAlarm) error {
		a.setUnresolved(NoLeaderAlarm{ID: "second"})
		return nil
	}
	a.setUnresolved(NoLeaderAlarm{ID: "first"})
	a.resolve(t.Context())
	if a.unresolved.ID != "second" {
		t.Errorf("the unresolved alarm is %q, want the second", a.unresolved.ID)
	}
}
