package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestRoomIsMadeWithOneWait: a job that needs many tasks of another to be given back does not wait for each of them anew.
func TestRoomIsMadeWithOneWait(t *testing.T) {
	for name, test := range map[string]struct {
		priority, want int
		slots          string
	}{
		"a higher priority":                     {priority: 1, want: 12},
		"the node holds more than it has slots": {slots: "2", want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				m := newMill(map[string]load{"first": {40, 3600, mib}, "second": {40, 3600, mib}})
				defer r.node("n", 12, m.on("n", mib)).end(t)
				r.submit("first", 0)
				r.eventually("the first job has all slots", func() bool { return held(r, "first") == 12 })
				after(10 * time.Second)
				r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxTasks: test.slots}})
				r.submit("second", test.priority)
				after(20 * time.Second)
				if got := held(r, "second"); got < test.want {
					t.Errorf("the second job holds %d tasks, want %d; the first %d", got, test.want, held(r, "first"))
				}
			})
		})
	}
}
