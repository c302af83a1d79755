package worker

import "testing"

func TestRelistingNeedsLevel7(t *testing.T) {
	task := &leasedTask{w: &Worker{}}
	if task.w.level.Store(6); task.Relists() {
		t.Error("Relists() = true at level 6, whose leader would take an unlisted directory for a deleted one")
	}
	if task.w.level.Store(7); !task.Relists() {
		t.Error("Relists() = false at level 7, want true")
	}
}
