package render

import (
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// HealthText describes a job that needs attention, such as "blocked: no node accepts work".
func HealthText(h *client.JobHealth) string {
	if h.Cause == nil {
		return display.Printable(string(h.Condition))
	}
	return display.Printable(string(h.Condition) + ": " + h.Cause.Text)
}

// WaitText describes what a healthy job waits for. It returns "" if the job is not waiting, or if its
// reason, outages or failures already give the cause.
func WaitText(j *client.Job) string {
	h := j.Health
	if h == nil || h.Sick() || h.Cause == nil || j.Class == client.PlacementClass {
		return ""
	}
	switch h.Cause.Code {
	case fsm.CauseFailed, fsm.CauseOutage, fsm.CauseObjectsFail, fsm.CauseWindow:
		return ""
	case fsm.CauseChanges, fsm.CauseArchive:
		if j.State != fsm.Running {
			return ""
		}
	}
	return display.Printable(h.Cause.Text)
}

// HealthRows returns the status rows for a job's health. Each is a label and a text.
func HealthRows(j *client.Job) (rows [][2]string) {
	h := j.Health
	if text := WaitText(j); text != "" {
		rows = [][2]string{{"waiting", text}}
		if h.Cause.Code == fsm.CauseCannotOpen { // Waiting does not help.
			rows = append(rows, [2]string{"remedy", display.Printable(h.Cause.Remedy)})
		}
		return rows
	}
	if !h.Sick() {
		return nil
	}
	rows = [][2]string{{"health", HealthText(h)}}
	if h.Cause != nil && h.Cause.Remedy != "" {
		rows = append(rows, [2]string{"remedy", display.Printable(h.Cause.Remedy)})
	}
	for _, at := range []struct {
		label string
		time  *time.Time
	}{{"since", h.Since}, {"succeeded", h.LastSuccessAt}, {"progressed", h.LastProgressAt}} {
		if at.time != nil {
			rows = append(rows, [2]string{at.label, at.time.Format(time.RFC3339)})
		}
	}
	return rows
}

// briefWait is how long a job may wait without a progress line mentioning it. Every pass has such waits.
const briefWait = 10 * time.Second

// LastingWaitText describes a wait for a progress line. It returns "" if there is none, if it is brief,
// or if a rate limit is the cause, which the line shows anyway. h may be nil.
func LastingWaitText(h *client.JobHealth, now time.Time) string {
	if h == nil || h.Cause == nil || h.Since == nil || now.Sub(*h.Since) < briefWait {
		return ""
	}
	switch code := h.Cause.Code; {
	case code == fsm.CauseFailed, code == fsm.CauseRateLimit:
		return ""
	case code == fsm.CauseUnknown && now.Sub(*h.Since) < time.Minute: // A server-side copy reports only its end.
		return ""
	}
	return display.Printable(h.Cause.Text)
}
