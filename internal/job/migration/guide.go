package migration

import (
	"cmp"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// EventDelay is how long after writes have stopped their events are still expected.
const EventDelay = 3 * time.Second

// Guidance is what the operator of a cutover needs to know. The terminal, the web UI and a local run
// each put it into their own words, and decide nothing themselves.
type Guidance struct {
	// Due is the step that the operator may take now: fsm.StepStopped, fsm.StepSwitched, or "" for none.
	Due   fsm.CutoverStep
	Delay Delay // what the cutover waits for
	// Obstacles holds the reasons not to stop writes, which waiting does not remove.
	Obstacles []client.Obstacle
	// Blocked is set if the cutover continues only when the operator takes its first step again.
	Blocked bool
	// LateWrite is how long after the cutover began the latest change arrived. It is 0 unless that was later
	// than EventDelay, and the cutover has not been ready yet.
	LateWrite time.Duration
	// LateWriteAt is when the latest change arrived, if that was too late to have preceded the end of the
	// writes. Unlike LateWrite, it stays set until a pass has succeeded after the cutover. Otherwise it is nil.
	LateWriteAt *time.Time
	// LateCopies describes the objects that still had to be copied after it was safe to switch, or is nil.
	LateCopies *client.Doubt
}

// Guide returns the guidance for a job. maxLag is the lag above which writes should not be stopped.
func Guide(j *client.Job, maxLag time.Duration) Guidance {
	final, w := cmp.Or(j.Final, &client.Final{}), WatchOf(j)
	g := Guidance{
		Delay: DelayOf(j, maxLag), Obstacles: final.Obstacles, Blocked: Step(final.Step) == Blocked,
		LateWrite: lateWrite(w), LateWriteAt: lateWriteAt(w), LateCopies: lateCopies(j.Verdict),
	}
	if hasPassedSinceCutover(j) { // That pass has copied the change, and LateCopies counts any further ones.
		g.LateWriteAt = nil
	}
	isCaughtUp := g.Delay == NoDelay && len(g.Obstacles) == 0
	switch {
	case w.Cutover == nil && isCaughtUp:
		g.Due = fsm.StepStopped
	case w.Stage() == client.CutoverReady && !w.Cutover.Withdrawn:
		g.Due = fsm.StepSwitched
	}
	return g
}

// WatchOf returns j.Watch or, for a migration that does not watch, the equivalent. Its cutover has the same
// steps as that of a job that repeats passes.
func WatchOf(j *client.Job) *client.Watch {
	if j.Watch != nil {
		return j.Watch
	}
	return &client.Watch{State: client.WatchPolling, Cutover: cmp.Or(j.Final, &client.Final{}).Cutover}
}

// HasLateWrites reports whether the source was written to after it was safe to switch, and no pass has
// found it unchanged since.
func HasLateWrites(j *client.Job) bool {
	if lateCopies(j.Verdict) != nil {
		return true
	}
	w := WatchOf(j)
	at := lateWriteAt(w)
	if at == nil || hasPassedSinceCutover(j) {
		return false
	}
	return w.Cutover.ReadyAt != nil && at.After(*w.Cutover.ReadyAt)
}

// hasPassedSinceCutover reports whether the job's last successful pass began after its cutover was done.
func hasPassedSinceCutover(j *client.Job) bool {
	c, began := WatchOf(j).Cutover, cmp.Or(j.Verdict, &client.Verdict{}).ComparedAt
	if c == nil || c.DoneAt == nil {
		return false
	}
	return began != nil && began.After(*c.DoneAt)
}

func lateWrite(w *client.Watch) time.Duration {
	at := lateWriteAt(w)
	if at == nil || w.Cutover.ReadyAt != nil {
		return 0
	}
	return at.Sub(*w.Cutover.StoppedAt)
}

func lateWriteAt(w *client.Watch) *time.Time {
	c, at := w.Cutover, w.LastChangeAt
	if c == nil || c.StoppedAt == nil || at == nil {
		return nil
	}
	followsReady := c.ReadyAt != nil && at.After(*c.ReadyAt)
	if followsReady || at.Sub(*c.StoppedAt) > EventDelay {
		return at
	}
	return nil
}

func lateCopies(v *client.Verdict) *client.Doubt {
	for _, note := range cmp.Or(v, &client.Verdict{}).Notes {
		if note.Code == fsm.DoubtLateCopies {
			return &note
		}
	}
	return nil
}

// LateWriteText describes g.LateWrite for a terminal.
func (g Guidance) LateWriteText() string {
	return fmt.Sprintf("writes may still be arriving at the source: the latest change came %v after you confirmed that they had stopped",
		display.RoundDuration(g.LateWrite))
}
