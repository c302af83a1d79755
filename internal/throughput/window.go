package throughput

import (
	"fmt"
	"time"
)

// MaxPoints is the maximum number of steps in a Window.
const MaxPoints = 2016

// Window is a time range divided into equal steps, all read from one tier. Nodes that are given the
// same window return counts that can be added step by step.
type Window struct {
	From, Until time.Time     // aligned to steps; the last step may still be in progress
	Step        time.Duration // a multiple of the tier's step
	Tier        int           // index into tiers
}

// Points returns the number of steps in the window.
func (w Window) Points() int {
	if w.Step <= 0 || !w.Until.After(w.From) {
		return 0
	}
	return int(w.Until.Sub(w.From) / w.Step)
}

// Check returns an error if the window is not one that Plan could have returned.
func (w Window) Check() error {
	switch {
	case w.Tier < 0 || w.Tier >= len(tiers):
		return fmt.Errorf("tier %d does not exist", w.Tier)
	case w.Step <= 0 || w.Step%tiers[w.Tier].Step != 0 || w.Step > tiers[w.Tier].Span():
		return fmt.Errorf("step %s is not compatible with the tier's step of %s", w.Step, tiers[w.Tier].Step)
	case w.From.Unix() < 0 || w.From.Unix()%int64(w.Step/time.Second) != 0 || w.Until.Sub(w.From)%w.Step != 0:
		return fmt.Errorf("the window's start and end are not aligned to steps of %s", w.Step)
	case w.Points() < 1 || w.Points() > MaxPoints:
		return fmt.Errorf("the window has %d points, expected 1 to %d", w.Points(), MaxPoints)
	}
	return nil
}

// StepError reports that a requested step size is not available.
type StepError struct {
	Step    time.Duration
	Problem string
}

// Error implements error.
func (e *StepError) Error() string { return fmt.Sprintf("step %s %s", e.Step, e.Problem) }

// Plan returns the window that starts at the time since and ends with the current step. If step is
// 0, it picks the finest step that covers the range with at most maxPoints points. Otherwise, step
// must be a multiple of 10 s and at most a day. If the history does not reach back far enough, the
// window starts later. An unusable step results in a *StepError.
func Plan(now, since time.Time, step time.Duration, maxPoints int) (Window, error) {
	since = maxTime(maxTime(since, now.Add(-tiers[len(tiers)-1].Span())), time.Unix(0, 0))
	if since.After(now) {
		since = now
	}
	if step != 0 && (step < tiers[0].Step || step%tiers[0].Step != 0 || step > 24*time.Hour) {
		return Window{}, &StepError{step, "must be a multiple of 10s and at most 24h"}
	}
	w := Window{Step: step}
	if step == 0 {
		w.Tier = tierFor(now.Sub(since), 0)
		each := tiers[w.Tier].Step
		points := int64(now.Sub(since)/each) + 2
		w.Step = each * time.Duration((points+int64(maxPoints)-1)/int64(maxPoints))
	}
	seconds := int64(w.Step / time.Second)
	begin, until := since.Unix()/seconds*seconds, (now.Unix()/seconds+1)*seconds
	if step != 0 {
		w.Tier = tierFor(time.Duration(until-begin)*time.Second, step)
	}
	tier := tiers[w.Tier]
	if w.Step > tier.Span() {
		return Window{}, &StepError{step, fmt.Sprintf("is longer than the history kept at a resolution of %s", tier.Step)}
	}
	// reach is the start of the oldest step that is kept, or of the one before it.
	reach := until - int64(tier.Span()/time.Second)
	from := max(0, begin, (reach+seconds-1)/seconds*seconds)
	w.From, w.Until = time.Unix(from, 0).UTC(), time.Unix(until, 0).UTC()
	if w.Points() > maxPoints {
		return Window{}, &StepError{step, fmt.Sprintf("would produce %d points for this time range, but the maximum is %d", w.Points(), maxPoints)}
	}
	return w, w.Check()
}

// tierFor returns the finest tier that is compatible with step and reaches back far enough. If none
// does, it returns the compatible tier that reaches back the furthest.
func tierFor(back, step time.Duration) int {
	best := 0
	for i, t := range tiers {
		if step != 0 && step%t.Step != 0 {
			break
		}
		if best = i; t.Span() >= back {
			break
		}
	}
	return best
}

func maxTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
