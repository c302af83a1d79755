package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// An attempt to finish a migration begins when an operator declares that writes to the source have
// stopped. This file stores its facts. Package internal/job/migration derives the next step from them.

// Attempt is a job's latest attempt to finish. It is immutable.
type Attempt struct {
	Began int64 `json:"began,omitempty" level:"4"` // by the leader's clock
	// Pass is the first pass that can be the last one. Once Done is set, it is the last one.
	Pass uint64 `json:"pass,omitempty" level:"4"`
	// Watched is set if the attempt is the cutover of a watching job, which ends it by becoming ready.
	Watched bool `json:"watched,omitempty" level:"4"`
	Stalled bool `json:"stalled,omitempty" level:"4"` // the last pass could not start
	Done    bool `json:"done,omitempty" level:"4"`    // StepFinal has been taken
}

// Check is the result of a verify job that compared both sides of a copy job. It is immutable.
type Check struct {
	Job string `json:"job,omitempty" level:"4"` // the verify job; "" if it could not be submitted
	At  int64  `json:"at,omitempty" level:"4"`  // when the verify job started
	// Attempt is the Attempt.Began of the attempt that ran the check, or 0 if a user ran it.
	Attempt int64  `json:"attempt,omitempty" level:"4"`
	Pass    uint64 `json:"pass,omitempty" level:"4"`   // the copy job's pass that the check followed
	Verify  string `json:"verify,omitempty" level:"4"` // see Spec.Verify
	Passed  bool   `json:"passed,omitempty" level:"4"`
	Reason  string `json:"reason,omitempty" level:"4"` // why the verify job failed or did not finish
	// Wrong counts the objects that are missing or different, and Extra those only at the destination.
	Wrong int64 `json:"wrong,omitempty" level:"4"`
	Extra int64 `json:"extra,omitempty" level:"4"`
	// Repeated is set if the check before this one failed too.
	Repeated bool     `json:"repeated,omitempty" level:"4"`
	Compared Compared `json:"compared,omitzero" level:"4"`
}

// Compared counts the objects of a check by how they were compared. The API has the same fields.
type Compared struct {
	Content   int64 `json:"content,omitempty" level:"4"`
	Checksums int64 `json:"checksums,omitempty" level:"4"`
	Earlier   int64 `json:"earlier,omitempty" level:"4"`
	Size      int64 `json:"size,omitempty" level:"4"`
	Headers   int64 `json:"headers,omitempty" level:"4"`
	Presence  int64 `json:"presence,omitempty" level:"4"`
	Empty     int64 `json:"empty,omitempty" level:"4"`
}

// Trial is a job that has ended after it copied a part of another job's source to the same place. The
// other job deletes nothing there.
type Trial struct {
	Job string `json:"job,omitempty" level:"4"`
	// Record is the ID of the destination's record if the job has expired, and otherwise "".
	Record string `json:"record,omitempty" level:"4"`
}

// CheckID returns the ID of the verify job that checks a migration.
func CheckID(job string) string {
	sum := sha256.Sum256([]byte(job))
	return fmt.Sprintf("check-%x", sum[:6])
}

// IsMigration reports whether the job has settings or precautions that wait for a cutover.
func (j *Job) IsMigration() bool {
	return j.Type == TypeCopy && (j.hasMigration() || bucketsOf(j.Spec).LateSettings == LateAtCutover)
}

// AwaitsPause reports whether the job is a migration whose source may still be written to.
func (j *Job) AwaitsPause() bool {
	return j.IsMigration() && j.OpenAttempt() == nil && j.Cutover().Stopped == 0
}

// OpenAttempt returns the attempt that has been neither completed nor given up, or nil.
func (j *Job) OpenAttempt() *Attempt {
	a, c := j.Attempt, j.Cutover()
	switch {
	case a == nil, a.Done, j.State == Canceled:
		return nil
	case a.Watched != j.Limits.Watch.Enabled(): // An edit has turned watching on or off.
		return nil
	case a.Watched && (c.Stopped == 0 || c.Ready != 0): // The cutover was aborted, or is ready.
		return nil
	}
	return a
}

// Completed reports whether the job's current pass is the last one of an attempt that took StepFinal.
func (j *Job) Completed() bool { return j.Attempt != nil && j.Attempt.Done && j.Attempt.Pass == j.Pass }

// FailedCheck returns the check that has failed in the open attempt or, for a job that does not watch,
// since its pass ended. Otherwise it returns nil.
func (j *Job) FailedCheck() *Check {
	c, a := j.Check, j.OpenAttempt()
	switch {
	case c == nil, c.Passed:
		return nil
	case a != nil && c.Attempt == a.Began:
		return c
	case a == nil && !j.Watching() && c.Pass == j.Pass:
		return c
	}
	return nil
}

// awaitsCheck reports whether the open attempt a still needs a check of the current pass.
func (j *Job) awaitsCheck(a *Attempt) bool {
	c := j.Check
	switch {
	case j.Cutover().Gated(): // A check needs a source that does not change.
		return false
	case !j.NeedsCheck():
		return false
	case c == nil, c.Attempt != a.Began:
		return true
	}
	return c.Passed && c.Pass != j.Pass // A failed check blocks the attempt instead.
}

// AgeLimits returns the keys under filter that may have kept the pass from applying the last changes. Those
// that leave out old objects can only have kept it from deleting.
func (j *Job) AgeLimits() []string {
	c := j.Counts
	var keys []string
	switch {
	case c.Extra > c.Deleted:
		keys = []string{keyMinAge, keyMaxAge, keySince}
	case c.Filtered > c.Conflicts-c.ExtraConflicts, j.Watching() && j.Watch.Counts.Filtered > 0:
		keys = []string{keyMinAge}
	}
	return slices.DeleteFunc(keys, func(key string) bool { return !j.filtersBy(key) })
}

// stepAttempt begins, postpones or aborts the attempt of a job that does not watch its source, or
// records the switch.
func (s *State) stepAttempt(old *Job, c StepCutover) error {
	was, open := old.Cutover(), old.OpenAttempt() != nil
	switch {
	case old.Type != TypeCopy || old.State == Canceled:
		return ErrJobState
	case c.At <= 0:
		return invalid("a cutover step needs a time")
	case c.Step == StepStopped && open && !c.Again: // The operator joins the open attempt.
		return nil
	case c.Step == StepPostpone && !open:
		return nil
	}
	job, releases := clone(old), c.Step == StepAbort && !open && was.Ready != 0
	switch {
	case c.Step == StepStopped:
		job.Attempt, job.NextAt = &Attempt{Began: c.At, Pass: old.Pass + 1}, 0
		job.updateRestState()
	case releases && was.Switched == 0:
		job = old.withOwnWatch()
		job.Attempt, job.Watch.Cutover = nil, Cutover{}
	case c.Step == StepPostpone, c.Step == StepAbort && !releases:
		job.Attempt = nil
	case c.Step == StepSwitched && !open && was.Ready != 0:
		job = old.withOwnWatch()
		job.Watch.Cutover.Switched = earliest(was.Switched, c.At)
	default:
		return ErrJobState
	}
	s.putJob(job)
	if releases {
		s.protect(job, was.Ready, 0)
	}
	s.markAttempt(job, c.Step)
	return nil
}

// beginWatchedAttempt is called when the cutover of a watching job begins, or is tried again. It
// requires another pass if the last one has left an obstacle. The caller must own job and job.Watch.
func (s *State) beginWatchedAttempt(job *Job, c StepCutover) {
	if s.level < 4 {
		return
	}
	if c.Again || s.trialKeptObjects(job) {
		job.openGap("the final comparison has not finished", c.At)
	}
	job.Attempt = &Attempt{Began: c.At, Watched: true}
	if gap := job.Watch.Gap; gap != nil {
		job.Attempt.Pass = gap.Pass
	}
}

// trialKeptObjects reports whether a trial has kept a watching job from deleting, in its last pass or
// when it applied changes.
func (s *State) trialKeptObjects(job *Job) bool {
	if job.Proof != nil && job.Proof.Trial != nil {
		return true
	}
	return job.Watch.Counts.Extra > 0 && s.trialOf(job, false) != nil
}

// markAttempt updates Writer.Attempted for the selected buckets of a stored job that has taken a step.
func (s *State) markAttempt(root *Job, step CutoverStep) {
	if s.level < 4 {
		return
	}
	selection := bucketsOf(root.Spec)
	for _, job := range s.family(root) {
		switch {
		case job.Child != nil && !selection.Selects(job.Child.Bucket.Source):
		case step == StepStopped:
			s.noteAttempt(job)
		case step == StepAbort:
			s.updateWriter(job, func(w *Writer) { w.Attempted = 0 })
		}
	}
}

// noteAttempt adds the open attempt of a job or its parent, if there is one, to the job's entry. Behind
// a gate, applications cannot switch early, so their changes at the source must not become conflicts.
func (s *State) noteAttempt(job *Job) {
	root := s.jobs[job.Root()]
	if a := root.OpenAttempt(); a != nil && !root.Cutover().Gated() {
		s.updateWriter(job, func(w *Writer) {
			if w.Protected == 0 || w.Only != nil {
				w.Attempted = earliest(w.Attempted, a.Began)
			}
		})
	}
}

// trialOf returns the first of Trials, or nil.
func (s *State) trialOf(root *Job, extras bool) *Trial {
	if trials := s.Trials(root, extras); trials != nil {
		return &trials[0]
	}
	return nil
}

// Trials returns the jobs that keep root from deleting. If extras is set, it considers only the buckets in
// which the pass has left objects that the source does not have.
func (s *State) Trials(root *Job, extras bool) (trials []Trial) {
	for _, job := range s.members(root) {
		if !job.writes() || !job.Limits.Delete.Apply || job.Guard == nil {
			continue
		}
		if extras && job.Counts.Extra <= job.Counts.Deleted {
			continue
		}
		own := job.Ends
		for d := range s.destinations.overlapping(&own.Destination) {
			for _, w := range d.Writers {
				if !w.holdsPartOf(own, &d.At) {
					continue
				}
				id, _, _ := strings.Cut(w.Job, ChildSeparator)
				if w.Left != 0 {
					trials = append(trials, Trial{Job: id, Record: d.ID()})
				} else if other := s.jobs[id]; id != root.ID && other.State.Ended(other.RetryAt != 0) && !other.Scheduled() {
					trials = append(trials, Trial{Job: id})
				}
			}
		}
	}
	return trials
}

// holdsPartOf reports whether w, whose record is at the given location, owns ordinary copies of only a
// part of what a job with the given ends copies.
func (w *Writer) holdsPartOf(ends *Ends, at *Location) bool {
	switch {
	case w.Disowned: // It keeps no job from deleting.
		return false
	case w.Moves, w.protects(nil): // Its objects may be the only copies.
		return false
	case ends.duplicates(&w.Source, at): // It copies everything that the job does.
		return false
	}
	part := Ends{Source: w.Source, Destination: *at}
	return part.duplicates(&ends.Source, &ends.Destination)
}

// RecordCheck stores the result of the check of a job's open attempt.
type RecordCheck struct {
	Job   string `json:"job,omitempty" level:"4"`
	Nonce []byte `json:"nonce,omitempty" level:"4"`
	Check Check  `json:"check,omitzero" level:"4"`
}

func (c RecordCheck) target() (string, []byte) { return c.Job, c.Nonce }

func (s *State) recordCheck(old *Job, c RecordCheck) error {
	if a := old.OpenAttempt(); a == nil || a.Began != c.Check.Attempt || old.FailedCheck() != nil {
		return ErrOutdated
	}
	check := c.Check
	check.Job, check.Verify, check.Reason = truncate(check.Job), truncate(check.Verify), truncate(check.Reason)
	check.Repeated = old.Check != nil && !old.Check.Passed
	job := clone(old)
	job.Check = &check
	s.putJob(job)
	return nil
}

// CheckOf returns what a verify job has found, without Passed and the fields about the copy job.
func CheckOf(verifier *Job) Check {
	extra := verifier.Counts.Extra
	return Check{
		Job: verifier.ID, At: verifier.Started, Verify: verifier.verifyMode(),
		Reason: verifier.Reason, Wrong: verifier.Differences() - extra, Extra: extra,
	}
}

// StricterThan reports whether the check, which may be nil, has failed, and one with the given value of
// Spec.Verify could miss the same differences.
func (c *Check) StricterThan(verify string) bool {
	return c != nil && !c.Passed && verifyStrictness[c.Verify] > verifyStrictness[verify]
}

// verifyStrictness ranks the values of Spec.Verify that compare the content of all objects.
var verifyStrictness = map[string]int{"size": 1, "": 2, "checksum": 2, "reread": 3}

// noteDerivedCheck is called when a pass has ended. If it is that of a verify job that a user has derived
// from a finished copy job, missing and different objects count against the copy job's verdict.
func (s *State) noteDerivedCheck(verifier *Job) {
	if s.level < 4 || verifier.Type != TypeVerify || verifier.Derived == nil {
		return
	}
	base, check := s.jobs[verifier.Derived.Job], CheckOf(verifier)
	if !verifier.Derived.Current(base) || !base.acceptsUserCheck(verifier.Started) {
		return
	}
	base = clone(base)
	switch {
	case check.Wrong > 0:
		check.Pass, base.Check = base.Pass, &check
	case verifier.State == Succeeded && base.FailedCheck().isClearedBy(check.Verify):
		base.Check = nil
	}
	s.storeJob(base)
}

// acceptsUserCheck reports whether a user's verify job that started at the given time has examined the
// result of the job's current pass.
func (j *Job) acceptsUserCheck(started int64) bool {
	switch {
	case !j.Rests(), j.Finished > started: // The job was still copying.
		return false
	case j.Watching(): // Watch.Disputed records the differences.
		return false
	case j.OpenAttempt() != nil: // The attempt has its own check.
		return false
	}
	return j.Cutover().Ready == 0 // After a switch, the two sides are expected to differ.
}

// isClearedBy reports whether a user's successful check with the given Spec.Verify replaces the failed
// check c, which may be nil. Only another attempt replaces the check of an attempt.
func (c *Check) isClearedBy(verify string) bool {
	return c != nil && c.Attempt == 0 && !c.StricterThan(verify)
}
