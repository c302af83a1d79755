package notices

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestNextStep(t *testing.T) {
	open, relapse := &fsm.OpenAlert{}, &fsm.OpenAlert{Relapse: true}
	for name, c := range map[string]struct {
		subject subject
		after   time.Duration
		want    step
	}{
		"healthy":                  {subject{clear: true, news: true}, remindEvery, stepNone},
		"a new problem":            {subject{sick: true}, 0, stepAlarm},
		"a reported problem":       {subject{sick: true, alert: open}, remindEvery - 1, stepNone},
		"a further problem":        {subject{sick: true, alert: open, news: true}, 0, stepAlarm},
		"a day later":              {subject{sick: true, alert: open}, remindEvery, stepReminder},
		"overdue but working":      {subject{sick: true, clear: true, alert: open}, time.Hour, stepNone},
		"neither sick nor clear":   {subject{alert: open}, remindEvery, stepNone},
		"briefly clear":            {subject{clear: true, alert: open}, time.Minute - 1, stepNone},
		"recovered":                {subject{clear: true, alert: open}, time.Minute, stepAllClear},
		"clear after a relapse":    {subject{clear: true, alert: relapse}, time.Hour - 1, stepNone},
		"recovered from a relapse": {subject{clear: true, alert: relapse}, time.Hour, stepAllClear},
	} {
		now := time.Unix(0, 0)
		w := &watcher{Sources: Sources{Now: func() time.Time { return now }}, clearSince: map[string]time.Time{}}
		c.subject.hold, c.subject.relapseHold = time.Minute, time.Hour
		w.nextStep(c.subject)
		now = now.Add(c.after)
		if got := w.nextStep(c.subject); got != c.want {
			t.Errorf("%s: nextStep() = %d, want %d", name, got, c.want)
		}
	}
}

func TestInterruptedRecoveryStartsOver(t *testing.T) {
	for _, between := range []subject{{alert: &fsm.OpenAlert{}}, {clear: true}} {
		w := &watcher{Sources: Sources{Now: time.Now}, clearSince: map[string]time.Time{"": time.Unix(1, 0)}}
		w.nextStep(between)
		if got := w.nextStep(subject{clear: true, alert: &fsm.OpenAlert{}, hold: time.Hour}); got != stepNone {
			t.Errorf("nextStep() = %d right after %+v, want no notification", got, between)
		}
	}
}

func TestEndsClusterAlert(t *testing.T) {
	for kind, want := range map[string]bool{
		"node-back": true, "node-removed": true, "disk-ok": true, "leader-back": true, "node-dead": false,
	} {
		if got := endsClusterAlert(&fsm.Notice{Kind: kind}); got != want {
			t.Errorf("endsClusterAlert(%q) = %v, want %v", kind, got, want)
		}
	}
}
