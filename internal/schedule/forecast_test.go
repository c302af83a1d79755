package schedule

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// mirror is a source that changes all the time, and what passes over it take.
type mirror struct {
	list   time.Duration // to look at both sides
	object time.Duration // to copy one
	change time.Duration // from one change to the next
	first  int64         // objects at the beginning
}

// pass makes a pass that begins at a time.
func (m mirror) pass(job *fsm.Job, begin time.Time) time.Time {
	copied := m.first
	if last, ok := job.LastPass(); ok {
		job.Past = append(job.Past, last)
		copied = int64(begin.Sub(time.Unix(0, last.Started)) / m.change)
	}
	end := begin.Add(m.list + time.Duration(copied)*m.object)
	job.Pass++
	job.State, job.Started, job.Finished = fsm.Waiting, begin.UnixNano(), end.UnixNano()
	job.Counts = fsm.Counts{Copied: copied, BytesCopied: copied << 20}
	return end
}

// TestPassesSettle: they follow each other until they take about as long as the last one, and each takes what was forecast.
func TestPassesSettle(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		of   mirror
		rest time.Duration // after the first pass
	}{
		"a small rest":               {mirror{list: 5 * time.Second, object: time.Millisecond, change: time.Second, first: 1e7}, 0},
		"a long listing":             {mirror{list: time.Hour, object: time.Millisecond, change: time.Second, first: 1e8}, 0},
		"nothing changes":            {mirror{list: 10 * time.Minute, object: time.Millisecond, change: 1e6 * time.Hour, first: 1e7}, 0},
		"half as fast as it changes": {mirror{list: time.Minute, object: time.Second, change: 2 * time.Second, first: 1e6}, 0},
		"it changes faster":          {mirror{list: time.Minute, object: 2 * time.Second, change: time.Second, first: 1e4}, 0},
		"after days":                 {mirror{list: 2 * time.Minute, object: time.Millisecond, change: time.Second / 10, first: 1e6}, 72 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			job := &fsm.Job{}
			end := test.of.pass(job, time.Unix(1e9, 0))
			if Settles(job, end) {
				t.Fatal("it is settled after the first pass")
			}
			end = test.of.pass(job, end.Add(test.rest))
			for !Settles(job, end) {
				next, ok := Forecast(job, end)
				took := -end.Sub(test.of.pass(job, end))
				end = end.Add(took)
				if !ok || next < took*9/10-time.Second || next > took*11/10+time.Second {
					t.Errorf("pass %d took %v, forecast was %v", job.Pass, took, next)
				}
				if job.Pass > 30 {
					t.Fatal("it does not settle")
				}
			}
			t.Logf("settled after %d passes", job.Pass)
		})
	}
}

// TestForecastNeedsTwoPasses, and clocks that go on.
func TestForecastNeedsTwoPasses(t *testing.T) {
	t.Parallel()
	job := &fsm.Job{}
	if _, ok := Forecast(job, time.Unix(5, 0)); ok {
		t.Error("a job that never ran has a forecast")
	}
	m := mirror{list: time.Minute, object: time.Second, change: time.Second, first: 10}
	m.pass(job, time.Unix(2000, 0))
	m.pass(job, time.Unix(1000, 0))
	if next, ok := Forecast(job, time.Unix(3000, 0)); ok {
		t.Errorf("%v, by a clock that was set back", next)
	}
}
