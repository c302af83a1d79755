package jobstatus

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
)

// State is the word for a job's state on a terminal, in the web UI and in email. Programs get
// fsm.JobState instead, which describes only the latest pass.
type State string

// The states. To add one, add it to Tones and translate it for the web UI and for email.
const (
	Pending      State = "pending"
	Scheduled    State = "scheduled" // outside its time window
	Running      State = "running"
	Succeeded    State = "succeeded"
	NotProven    State = "not proven"
	Differs      State = "differs"
	Paused       State = "paused"
	Canceled     State = "canceled"
	Delayed      State = "delayed" // by a problem that has not lasted long enough for an alert
	Retrying     State = "retrying"
	Failed       State = "failed"
	Failing      State = "failing"
	Stalled      State = "stalled"
	Blocked      State = "blocked"
	Overdue      State = "overdue"
	Connecting   State = "connecting"
	CatchingUp   State = "catching up"
	Applying     State = "applying changes"
	Polling      State = "polling"
	InSync       State = "in sync"
	Ready        State = "ready for the cutover"
	CuttingOver  State = "cutting over"
	SafeToSwitch State = "safe to switch"
	DoNotSwitch  State = "do not switch"
	CutOver      State = "cut over"
)

// The tones, which select a state's color. Each is a CSS class of the web UI.
const (
	ToneDone    = "done"
	ToneRunning = "running"
	ToneIdle    = "idle"
	TonePaused  = "paused"
	ToneHeld    = "held"
	ToneFailed  = "failed"
)

// Tones holds the tone of every state.
var Tones = map[State]string{
	Pending: ToneIdle, Scheduled: ToneIdle, Connecting: ToneIdle, Canceled: ToneIdle, Paused: TonePaused,
	Ready:   ToneIdle,
	Running: ToneRunning, CatchingUp: ToneRunning, Applying: ToneRunning, Polling: ToneRunning, CuttingOver: ToneRunning,
	Succeeded: ToneDone, InSync: ToneDone, SafeToSwitch: ToneDone, CutOver: ToneDone,
	NotProven: ToneHeld, Delayed: ToneHeld, Retrying: ToneHeld, Stalled: ToneHeld, Blocked: ToneHeld, Overdue: ToneHeld,
	DoNotSwitch: ToneHeld, Failed: ToneFailed, Failing: ToneFailed, Differs: ToneFailed,
}

// StateOf returns the state of a job.
func StateOf(j *client.Job) State {
	state := workState(j)
	caughtUp := state == Succeeded || state == InSync || state == Applying || state == Polling
	switch f := j.Final; {
	case !caughtUp || f == nil || f.Cutover != nil:
		return state
	case migration.ObstaclesOf(j) != nil, j.Remedy != nil:
		return Blocked
	}
	return Ready
}

// workState is like StateOf, but ignores that a migration awaits its cutover.
func workState(j *client.Job) State {
	failed := j.State == fsm.Failed
	switch {
	case j.State == fsm.Canceled:
		return Canceled
	case j.State == fsm.Paused:
		return Paused
	case j.Type == fsm.TypeVerify && j.State != fsm.Running && j.Verdict.Find(fsm.DoubtDifferences) != nil:
		return Differs
	case failed && j.NextRetryAt == nil && !j.Watching():
		return Failed
	case j.Health.Sick() && (failed || j.Watch.Stage() == ""):
		return State(j.Health.Condition)
	case failed:
		return Retrying
	case len(j.Outages) > 0, len(j.Failing) > 0, j.Class == client.PlacementClass:
		return Delayed
	case j.Class == fsm.WindowClass:
		return Scheduled
	case j.Watching() && j.Watch.Cutover != nil:
		return cutoverState(j)
	case j.Watching() && j.Watch.LastFullPass != nil:
		return watchState(j)
	case j.Watch == nil && j.Final != nil && j.Final.Step != "":
		return finalState(j)
	case j.State == fsm.Running:
		return Running
	case j.State == fsm.Pending, j.Watching():
		return Pending
	case !Proven(j):
		return NotProven
	case j.Watch.Stage() == client.CutoverDone:
		return CutOver
	}
	return Succeeded
}

// watchState returns the state of a watching job between its first full pass and its cutover.
func watchState(j *client.Job) State {
	switch w, d := j.Watch, LastingDoubt(j); {
	case w.InSync && Proven(j):
		return InSync
	case d != nil && d.Code == fsm.DoubtStuck:
		return Blocked
	case d != nil:
		return NotProven
	case w.State == client.WatchDown:
		return Delayed
	case w.State == client.WatchConnecting:
		return Connecting
	case w.State == client.WatchPolling:
		return Polling
	case w.Gap == nil && j.Verdict.Find(fsm.DoubtOutdated, fsm.DoubtDifferences, fsm.DoubtUnfinished) == nil:
		return Applying
	}
	return CatchingUp
}

// cutoverState returns the state of a watching job during its cutover.
func cutoverState(j *client.Job) State {
	switch c := j.Watch.Cutover; {
	case c.Stage == client.CutoverReady && c.GateAttempt != "": // Only the gate knows whether the hold has lasted.
		return CuttingOver
	case c.Stage == client.CutoverReady && Proven(j) && !c.Withdrawn:
		return SafeToSwitch
	case c.Stage == client.CutoverReady:
		return DoNotSwitch
	case LastingDoubt(j) != nil, migration.StepFails(j):
		return Blocked
	}
	return CuttingOver
}

// finalState is like cutoverState, for a job that does not watch its source.
func finalState(j *client.Job) State {
	switch step, c := migration.Step(j.Final.Step), j.Final.Cutover; {
	case step == migration.Blocked:
		return Blocked
	case step != migration.Done:
		return CuttingOver
	case c == nil || j.Verdict.Find(fsm.DoubtNoLeader) != nil:
		return NotProven
	case c.Stage == client.CutoverDone:
		return CutOver
	}
	return SafeToSwitch
}

// Proven reports whether a job's verdict is positive.
func Proven(j *client.Job) bool { return j.Verdict != nil && j.Verdict.Proven }

// LastingDoubt returns the first reason for a negative verdict that waiting does not resolve, or nil.
func LastingDoubt(j *client.Job) *client.Doubt {
	codes := []fsm.Doubt{fsm.DoubtStuck, fsm.DoubtConflicts, fsm.DoubtMoving, fsm.DoubtKeptByOption, fsm.DoubtNotCompared, fsm.DoubtKeptByPatterns}
	// A running pass may resolve the following, and a watching job starts one automatically.
	if j.State != fsm.Running && j.State != fsm.Pending {
		codes = append(codes, fsm.DoubtDifferences, fsm.DoubtTooNew, fsm.DoubtUndeleted, fsm.DoubtUndecided,
			fsm.DoubtCheckFailed, fsm.DoubtUsers, fsm.DoubtNoObjects)
		if !j.Watching() {
			codes = append(codes, fsm.DoubtOutdated, fsm.DoubtUnmoved, fsm.DoubtFailed)
		}
	}
	return j.Verdict.Find(codes...)
}
