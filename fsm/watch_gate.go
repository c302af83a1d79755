package fsm

import (
	"bytes"
	"slices"
	"strings"
)

// In a gated cutover, a load balancer holds the applications' writes, and an operator's command controls
// it. This file stores that command's steps. See internal/job/switchover/DESIGN.md.

// CutoverPreparing is the first stage of a gated cutover. Applications still write to the source, while
// the job installs the late settings and the users.
const CutoverPreparing CutoverStage = "preparing"

// MaxGateServers is the maximum length of Gate.Servers.
const MaxGateServers = 16

// Gate describes one attempt to switch through a gate. It is immutable.
type Gate struct {
	// Attempt is a random ID. It fences the delayed steps of earlier attempts, and those of other commands.
	Attempt string `json:"attempt,omitempty" level:"5"`
	// Servers holds the Location.Server of the gate's addresses, as far as they are known.
	Servers []string `json:"servers,omitempty" level:"5"`
}

// Gated reports whether a gate holds the writes for the cutover.
func (c Cutover) Gated() bool { return c.Gate != nil }

// Holding reports whether applications are waiting at a gate for the job to drain.
func (c Cutover) Holding() bool { return c.Gated() && c.Stage == CutoverDraining }

// GateStep is an event that advances a gated cutover.
type GateStep string

// The steps of a gated cutover.
const (
	GateCompare  GateStep = "compare"  // requires a full pass; it belongs to no attempt
	GatePrepare  GateStep = "prepare"  // begins an attempt
	GateHeld     GateStep = "held"     // the gate holds all writes, and none is in flight
	GateDecide   GateStep = "decide"   // stores the decision to switch, and protects the destination
	GateSwitched GateStep = "switched" // the gate points at the destination
	GateAbort    GateStep = "abort"    // gives up an attempt that has no decision
	GateLapsed   GateStep = "lapsed"   // withdraws the decision, because the gate can no longer switch
)

// StepGate advances the gated cutover of a watching job. Repeating a step of an attempt has no effect.
type StepGate struct {
	Job   string   `json:"job,omitempty" level:"5"`
	Nonce []byte   `json:"nonce,omitempty" level:"5"`
	Step  GateStep `json:"step,omitempty" level:"5"`
	Gate  Gate     `json:"gate,omitzero" level:"5"` // only GatePrepare needs Gate.Servers
	At    int64    `json:"at,omitempty" level:"5"`
}

func (c StepGate) target() (string, []byte) { return c.Job, c.Nonce }

func (s *State) stepGate(old *Job, c StepGate) error {
	was := old.Cutover()
	current := was.Gated() && was.Gate.Attempt == c.Gate.Attempt
	switch {
	case c.At <= 0:
		return invalid("a cutover step needs a time")
	case c.Step == GateCompare:
		return s.requireComparison(old, c.At)
	case current:
		return s.advanceGate(old, c)
	case c.Step == GatePrepare:
		return s.prepareGate(old, c)
	case c.Step == GateAbort, c.Step == GateLapsed:
		return nil
	}
	return ErrOutdated
}

func (s *State) requireComparison(old *Job, at int64) error {
	if !old.Following() || old.Cutover().Stage != "" {
		return ErrJobState
	}
	job := old.withOwnWatch()
	job.openGap("a switch needs a full comparison", at)
	s.putJob(job)
	return nil
}

// prepareGate begins an attempt, and reopens the job's pass so that it installs the late settings.
func (s *State) prepareGate(old *Job, c StepGate) error {
	tooLong := func(name string) bool { return len(name) > maxName }
	switch {
	case c.Gate.Attempt == "" || tooLong(c.Gate.Attempt):
		return invalid("the ID of an attempt must have 1 to %d bytes", maxName)
	case len(c.Gate.Servers) > MaxGateServers || slices.ContainsFunc(c.Gate.Servers, tooLong):
		return invalid("a gate may have %d addresses of up to %d bytes", MaxGateServers, maxName)
	case !old.knowsAllChanges() || old.Cutover().Stage != "":
		return ErrJobState
	case old.HasRelativeMinAge():
		return ErrCutoverMinAge
	}
	job := old.withOwnWatch()
	job.beginCutover(StepCutover{At: c.At})
	job.Watch.Cutover = Cutover{Stage: CutoverPreparing, Gate: &c.Gate, Stopped: c.At, Installs: true}
	s.beginWatchedAttempt(job, StepCutover{At: c.At})
	s.putJob(job)
	s.markFamily(job.ID, false)
	s.closeAgain(s.jobs[job.ID], c.At)
	return nil
}

// knowsAllChanges reports whether a job is between passes, and has missed no event since the last one began.
func (j *Job) knowsAllChanges() bool {
	if !j.Following() || j.State != Waiting {
		return false
	}
	return j.Watch.Gap == nil && j.Watch.Feed.State == FeedLive
}

// Prepared reports whether a gated cutover has done everything that can precede the hold.
func (j *Job) Prepared() bool {
	return j.Cutover().Stage == CutoverPreparing && j.knowsAllChanges() && !j.awaitsUsers()
}

// MayDecide reports whether the leader has found a job drained during the hold, and nothing has happened since.
func (s *State) MayDecide(job *Job) bool {
	c := job.Cutover()
	return c.Holding() && c.Drained != 0 && s.drainedWithEvents(job)
}

func (s *State) drainedWithEvents(job *Job) bool { return job.knowsAllChanges() && s.Drained(job) }

// noteGateDrained is StepDrained for a gated cutover. The decision is left to the command, because only
// it knows whether the hold is still in force.
func (s *State) noteGateDrained(old *Job, at int64) error {
	if !old.Cutover().Holding() || !s.drainedWithEvents(old) {
		return ErrJobState
	}
	job := old.withOwnWatch()
	job.Watch.Cutover.Drained = at
	s.putJob(job)
	return nil
}

// advanceGate takes a step of the current attempt.
func (s *State) advanceGate(old *Job, c StepGate) error {
	was, job := old.Cutover(), old.withOwnWatch()
	now := &job.Watch.Cutover
	switch {
	case was.hasTaken(c.Step):
		return nil
	case c.Step == GateHeld && old.Prepared():
		now.Stage, now.Stopped = CutoverDraining, c.At
	case c.Step == GateDecide && s.MayDecide(old):
		now.Stage, now.Ready, now.Listens = CutoverReady, c.At, true
	case c.Step == GateSwitched && was.Stage == CutoverReady:
		job.confirmSwitch(c.At, s.level)
	case c.Step == GateAbort && was.Ready == 0:
		job.abortCutover(c.At)
	case c.Step == GateLapsed && was.Stage == CutoverReady: // Only the gate can withdraw a decision.
		job.abortCutover(c.At)
	default:
		return ErrJobState
	}
	s.storeCutover(job, was)
	if now.Ready != 0 {
		s.carry(func(carrier *Carrier) { carrier.CrossGate(was.Gate, s.members(job)) })
	}
	s.markFamily(job.ID, false)
	return nil
}

func (c Cutover) hasTaken(step GateStep) bool {
	switch step {
	case GatePrepare:
		return true
	case GateHeld:
		return c.Stage != CutoverPreparing
	case GateDecide:
		return c.Ready != 0
	}
	return step == GateSwitched && c.Switched != 0
}

// CrossGate protects moved objects at both addresses that lead to the destinations of jobs after a
// switch: their own, and the gate's. A gate can have names that its program omits, so objects that were
// moved to a bucket of the same name at any other address are protected at the destination too.
func (c *Carrier) CrossGate(gate *Gate, jobs []*Job) {
	for _, job := range jobs {
		if !job.writes() {
			continue
		}
		to := &job.Ends.Destination
		for _, server := range c.serversWithBucket(to) {
			c.Inherit(&Location{Server: server, Path: to.Path}, to)
		}
		for _, server := range gate.Servers {
			c.Inherit(to, &Location{Server: server, Path: to.Path})
		}
	}
}

// serversWithBucket returns the servers of l's scheme that have a record in a bucket with the name of l's.
func (c *Carrier) serversWithBucket(l *Location) (servers []string) {
	scheme, _, _ := strings.Cut(l.Server, " ")
	bucket := l.Path[:bytes.IndexByte(l.Path, '/')+1]
	for _, d := range c.Records {
		if strings.HasPrefix(d.At.Server, scheme+" ") && bytes.HasPrefix(d.At.Path, bucket) {
			servers = append(servers, d.At.Server)
		}
	}
	slices.Sort(servers)
	return slices.Compact(servers)
}
