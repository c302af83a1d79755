package notices

import (
	"context"
	"encoding/json"
	"os"

	"github.com/bucketbrigade/brigade/cluster"
)

// NoLeaderAlarm identifies the alert about one outage.
type NoLeaderAlarm struct {
	ID   string `json:"id"`
	Node string `json:"node"` // ID of the node that chose ID
}

// loadAlarm returns the alarm in a file, or the zero value if the file is missing or damaged.
func loadAlarm(file string) (alarm NoLeaderAlarm) {
	text, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(text, &alarm) != nil {
		return NoLeaderAlarm{}
	}
	return alarm
}

// saveAlarm writes an alarm to a file. The zero value removes the file.
func saveAlarm(file string, alarm NoLeaderAlarm) error {
	if alarm.ID == "" {
		return os.Remove(file)
	}
	text, err := json.Marshal(alarm)
	if err != nil {
		return err
	}
	return cluster.WriteFile(file, text)
}

// setUnresolved replaces the alarm that needs an all-clear. A full disk may be the cause of the outage,
// so the file is optional. The caller must hold mu.
func (a *NoLeaderAlerter) setUnresolved(alarm NoLeaderAlarm) {
	changed := alarm != a.unresolved
	a.unresolved = alarm
	if !changed || a.cfg.File == "" {
		return
	}
	if err := saveAlarm(a.cfg.File, alarm); err != nil {
		a.cfg.Logger.Debug("cannot save the state of the no-leader alert", "error", err)
	}
}

// resolve asks for the all-clear of a delivered alert, if there is one.
func (a *NoLeaderAlerter) resolve(ctx context.Context) {
	a.mu.Lock()
	alarm, due := a.unresolved, !a.resolveAt.After(a.cfg.Now())
	a.mu.Unlock()
	if alarm.ID == "" || !due {
		return
	}
	err := a.cfg.Resolve(ctx, alarm)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.resolveAt = a.cfg.Now().Add(minAlertBackoff)
		a.cfg.Logger.Debug("cannot report the end of the no-leader alert, will retry", "error", err)
	} else if a.unresolved == alarm {
		a.setUnresolved(NoLeaderAlarm{})
	}
}
