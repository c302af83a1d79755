package fsm

import (
	"fmt"
	"testing"
)

func TestOutrunBySource(t *testing.T) {
	for name, c := range map[string]struct {
		listings [3]int64
		edit     func(*Job)
		want     bool
	}{
		"shrinking":           {[3]int64{150, 149, 148}, func(*Job) {}, true},
		"overwritten":         {[3]int64{150, 150, 150}, func(*Job) {}, true},
		"omitted once":        {[3]int64{150, 149, 150}, func(*Job) {}, false},
		"an object failed":    {[3]int64{150, 149, 148}, func(j *Job) { j.Counts.Failed = 1 }, false},
		"an unrecorded range": {[3]int64{150, 149, 148}, func(j *Job) { j.TasksLost++ }, false},
		"another error class": {[3]int64{150, 149, 148}, func(j *Job) { j.LostRanges[0].Class = "auth" }, false},
	} {
		n := c.listings
		reason := fmt.Sprintf(disagreementReason, n[0], n[0], n[1], n[1], n[2], n[2])
		j := &Job{State: Failed, TasksLost: 1, LostRanges: []LostRange{{Class: listingClass, Reason: reason}}}
		c.edit(j)
		if got := j.OutrunBySource(); got != c.want || j.Verdict().Proven() {
			t.Errorf("%s: OutrunBySource() = %v with the verdict %+v, want %v and a negative verdict", name, got, j.Verdict(), c.want)
		}
	}
}
