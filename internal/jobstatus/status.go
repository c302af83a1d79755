package jobstatus

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/migration"
)

// Status is a job's state as a terminal, the web UI and email show it. Programs get fsm.JobState
// instead, which describes only the latest pass.
type Status struct {
	Phase  Phase
	Health Health
}

// Phase is how far a job has come.
type Phase string

// The phases. InSync, Ready and SafeToSwitch are promises, so they occur only with the health OK.
const (
	Waiting      Phase = "waiting" // for its turn, its time window, its next pass or the end of an obstacle
	Running      Phase = "running"
	Syncing      Phase = "syncing" // following changes, after the first full pass
	InSync       Phase = "in sync"
	Ready        Phase = "ready for the cutover"
	CuttingOver  Phase = "cutting over"
	SafeToSwitch Phase = "safe to switch"
	CutOver      Phase = "cut over"
	Finished     Phase = "finished"
	Repaired     Phase = "repaired" // a verify job whose differences have all been repaired
	Paused       Phase = "paused"
	Canceled     Phase = "canceled"
)

// Phases lists all phases. Each needs a translation for the web UI and for email.
var Phases = []Phase{
	Waiting, Running, Syncing, InSync, Ready, CuttingOver, SafeToSwitch, CutOver, Finished, Repaired, Paused, Canceled,
}

// Health is what is wrong with a job, in any phase.
type Health string

// The values of Health.
const (
	OK             Health = ""
	Delayed        Health = "delayed" // by a problem that has not lasted long enough for an alert
	Retrying       Health = "retrying"
	NeedsAttention Health = "needs attention"
	NeedsReview    Health = "needs review" // a late write or a later check casts doubt on a cutover
	NotProven      Health = "not proven"
	DoNotSwitch    Health = "do not switch" // SafeToSwitch has been withdrawn
	Differs        Health = "differs"
	Failed         Health = "failed"
	Halted         Health = "halted" // the responding node has no leader
)

// Problems lists the values of Health other than OK. Each needs the same translations as a phase.
var Problems = []Health{Delayed, Retrying, NeedsAttention, NeedsReview, NotProven, DoNotSwitch, Differs, Failed, Halted}

// String returns the phase, followed by the health unless that is OK.
func (s Status) String() string {
	if s.Health == OK {
		return string(s.Phase)
	}
	return string(s.Phase) + ", " + string(s.Health)
}

// AllowsSwitch reports whether a notification may announce that applications can use the destination.
func (s Status) AllowsSwitch() bool {
	if s.Phase == CutOver {
		return s.Health == OK || s.Health == NeedsReview
	}
	return s == Status{SafeToSwitch, OK}
}

// with returns s with a problem, and without the promise that its phase may make.
func (s Status) with(problem Health) Status {
	switch s.Phase {
	case InSync:
		return Status{Syncing, problem}
	case SafeToSwitch:
		return Status{CuttingOver, problem}
	}
	return Status{s.Phase, problem}
}

// StatusOf returns the phase and the health of a job.
func StatusOf(j *client.Job) Status {
	if j.Stale {
		return storedStatus(j).withoutLeader()
	}
	return storedStatus(j)
}

// storedStatus is StatusOf for a node that has a leader.
func storedStatus(j *client.Job) Status {
	switch {
	case j.State == fsm.Canceled:
		return Status{Canceled, OK}
	case j.State == fsm.Paused && j.Class == fsm.OperatorClass:
		return Status{Paused, OK}
	case j.State == fsm.Paused:
		return Status{Paused, NeedsAttention}
	case j.Repair != nil && j.Repair.Complete:
		return Status{Repaired, OK}
	}
	s := progressOf(j)
	if fault := faultOf(j); fault != OK {
		return s.with(fault)
	}
	switch {
	case s.Health == OK && CannotOpen(j):
		return s.with(Delayed)
	case needsReview(j, s):
		return s.with(NeedsReview)
	case !awaitsCutover(j), !HasCaughtUp(j, s):
		return s
	case migration.ObstaclesOf(j) != nil, j.Remedy != nil:
		return s.with(NeedsAttention)
	}
	return Status{Ready, OK}
}

// faultOf returns the health that a job's failures and waits give it, whatever its phase.
func faultOf(j *client.Job) Health {
	switch {
	case hasFoundDifferences(j):
		return Differs
	case j.State == fsm.Failed:
		return failedHealth(j)
	case j.Health.Sick() && j.Watch.Stage() == "": // During a cutover, the verdict decides.
		return NeedsAttention
	case len(j.Outages) > 0, len(j.Failing) > 0, j.Class == client.PlacementClass:
		return Delayed
	}
	return OK
}

// hasFoundDifferences reports whether j is a verify job whose pass has ended with differences.
func hasFoundDifferences(j *client.Job) bool {
	return j.Type == fsm.TypeVerify && j.State != fsm.Running && j.Verdict.Find(fsm.DoubtDifferences) != nil
}

// failedHealth returns the health of a job whose last pass has failed.
func failedHealth(j *client.Job) Health {
	switch {
	case j.NextRetryAt == nil && !j.Watching(): // A watching job always tries again.
		return Failed
	case j.Health.Sick():
		return NeedsAttention
	}
	return Retrying
}

// progressOf returns a job's phase, and the health that its verdict gives it in that phase.
func progressOf(j *client.Job) Status {
	switch {
	case j.Class == fsm.WindowClass:
		return Status{Waiting, OK}
	case j.Watching() && j.Watch.Cutover != nil:
		return cutoverStatus(j)
	case j.Watching() && j.Watch.LastFullPass != nil:
		return watchStatus(j)
	case j.Watch == nil && j.Final != nil && j.Final.Step != "":
		return finalStatus(j)
	case j.State == fsm.Running && j.Class != client.PlacementClass:
		return Status{Running, OK}
	case !rests(j):
		return Status{Waiting, OK}
	case !Proven(j):
		return Status{restingPhase(j), NotProven}
	}
	return Status{restingPhase(j), OK}
}

// rests reports whether a job has ended a pass, and has no work until another one starts.
func rests(j *client.Job) bool {
	active := j.State == fsm.Pending || j.State == fsm.Running
	return !active && !j.Watching()
}

// restingPhase returns the phase of a job for which rests is true.
func restingPhase(j *client.Job) Phase {
	switch {
	case j.Watch.Stage() == client.CutoverDone:
		return CutOver
	case j.State == fsm.Waiting, nextRun(j) != nil, awaitsCutover(j):
		return Waiting
	}
	return Finished
}

// awaitsCutover reports whether j is a migration, and Final shows no cutover.
func awaitsCutover(j *client.Job) bool { return j.Final != nil && j.Final.Cutover == nil }

// HasCaughtUp reports whether a job with the status s has done all its work, except for the latest
// changes. It is false once a cutover has begun.
func HasCaughtUp(j *client.Job, s Status) bool {
	if s.Health != OK {
		return false
	}
	switch s.Phase {
	case InSync, Ready, Finished:
		return true
	case Waiting:
		return rests(j) && !passIsHeldUp(j)
	case Syncing:
		return !needsFullPass(j)
	}
	return false
}

// needsFullPass reports whether a watching job may have missed changes.
func needsFullPass(j *client.Job) bool {
	switch w := j.Watch; {
	case w.State == client.WatchPolling: // It always has a gap, which its cutover closes.
		return false
	case w.State == client.WatchConnecting, w.Gap != nil:
		return true
	}
	return j.Verdict.Find(fsm.DoubtOutdated, fsm.DoubtDifferences, fsm.DoubtUnfinished) != nil
}

// watchStatus returns the status of a watching job between its first full pass and its cutover.
func watchStatus(j *client.Job) Status {
	switch d := doubt.Lasting(j); {
	case j.Watch.InSync && Proven(j):
		return Status{InSync, OK}
	case d != nil && d.Code == fsm.DoubtStuck:
		return Status{Syncing, NeedsAttention}
	case d != nil:
		return Status{Syncing, NotProven}
	case j.Watch.State == client.WatchDown:
		return Status{Syncing, Delayed}
	}
	return Status{Syncing, OK}
}

// cutoverStatus returns the status of a watching job during its cutover.
func cutoverStatus(j *client.Job) Status {
	switch c := j.Watch.Cutover; {
	case c.Stage == client.CutoverReady:
		return switchStatus(c, Proven(j))
	case doubt.Lasting(j) != nil, migration.StepFails(j):
		return Status{CuttingOver, NeedsAttention}
	}
	return Status{CuttingOver, OK}
}

// switchStatus returns the status of a cutover that has become ready.
func switchStatus(c *client.Cutover, proven bool) Status {
	switch {
	case c.GateAttempt != "": // Only the gate knows whether the hold has lasted.
		return Status{CuttingOver, OK}
	case !proven, c.Withdrawn:
		return Status{CuttingOver, DoNotSwitch}
	}
	return Status{SafeToSwitch, OK}
}

// finalStatus is like cutoverStatus, for a job that does not watch its source.
func finalStatus(j *client.Job) Status {
	switch step, c := migration.Step(j.Final.Step), j.Final.Cutover; {
	case step == migration.Blocked:
		return Status{CuttingOver, NeedsAttention}
	case step != migration.Done:
		return Status{CuttingOver, OK}
	case c == nil, j.Verdict.Find(fsm.DoubtNoLeader) != nil:
		return Status{CuttingOver, NotProven}
	case c.Stage == client.CutoverDone:
		return Status{CutOver, OK}
	}
	return Status{SafeToSwitch, OK}
}

// finalCutover returns Final.Cutover, on which finalStatus relies. c is the stored cutover, and open is
// the attempt that is in progress, or nil.
func finalCutover(c fsm.Cutover, open *fsm.Attempt, step migration.Step, v *client.Verdict) *client.Cutover {
	switch {
	case open != nil:
		c = fsm.Cutover{Stage: fsm.CutoverComparing, Strict: true, Stopped: open.Began}
	case c.Ready == 0, v.Find(fsm.DoubtOutdated) != nil: // An edit may select the next wave.
		return nil
	case c.Switched == 0, step == migration.Settings:
		c.Stage, c.Switched, c.Done = fsm.CutoverReady, 0, 0
	}
	d := cutoverOf(c)
	d.Withdrawn = c.Stage == fsm.CutoverReady && step != migration.Done && !v.Proven
	return d
}

// Proven reports whether a job's verdict is positive.
func Proven(j *client.Job) bool { return j.Verdict != nil && j.Verdict.Proven }
