package fsm

import (
	"cmp"
	"slices"
)

const (
	// maxUnmerged limits the length of Ledger.Unmerged. The list gets that long only if many passes in a
	// row end early or select their objects by a list.
	maxUnmerged = 16
	// MergeAfter is the length of Ledger.Unmerged from which a job no longer waits for lost segments to
	// return, and keeps no more than maxLedgerLines records.
	MergeAfter     = 4
	maxLedgerLines = 10_000_000
)

// Ledger refers to the records of a job's earlier passes, in which the tasks of the current pass look
// up their keys. It survives RedoJob. A Ledger is immutable.
type Ledger struct {
	// Unmerged holds the records of the passes since Merged, oldest first.
	Unmerged []PassRecords `json:"unmerged,omitempty" level:"2"`
	// Joined is set if the current pass began at level 4, so that all of its tasks use the ledger.
	Joined bool `json:"joined,omitempty" level:"4"`
	// Unread is set if one of those tasks could not read a segment.
	Unread bool `json:"unread,omitempty" level:"4"`
	// Lost is like Job.Lost, for the records of the current pass. It is set only with Joined.
	Lost map[string]int64 `json:"lost,omitempty" level:"4"`
	// Repeats is set if the current pass began at level 6, so that its records repeat which keys the job has had.
	Repeats bool `json:"repeats,omitempty" level:"6"`

	// Only CarryEvidence sets the following fields.

	// Merged is a manifest of segments with one entry per copied object, sorted by key, or nil.
	Merged *Segment `json:"merged,omitempty" level:"2"`
	// From is the number of records at the start of Job.Audit that Merged includes.
	From int64 `json:"from,omitempty" level:"2"`
	// Checked is the number of skipped and filtered objects among those records.
	Checked int64 `json:"checked,omitempty" level:"2"`
	// Carried is set once the current pass has had a CarryEvidence.
	Carried bool `json:"carried,omitempty" level:"2"`
}

// PassRecords refers to the audit records of an earlier pass.
type PassRecords struct {
	Incarnation uint64    `json:"incarnation,omitempty" level:"2"`
	Pass        uint64    `json:"pass,omitempty" level:"2"`
	Audit       []Segment `json:"audit,omitempty" level:"2"`
	// From is the number of records at the start of Audit that have already been merged.
	From int64 `json:"from,omitempty" level:"2"`
	// Copied is the number of objects that the pass copied or moved.
	Copied int64 `json:"copied,omitempty" level:"2"`
	// Changes is set if Audit holds the pass's Job.ChangeRecords, which may be older or newer than its
	// own records. Copied is then their number.
	Changes bool `json:"changes,omitempty" level:"2"`
}

// CarryEvidence replaces the records of a pass with the same records, in the same order, to which
// the leader has added the evidence from the job's Ledger. Releases up to 0.7.0 send it before
// FinishPass. This version sends it only for a job for which MayDropMoves is true.
type CarryEvidence struct {
	Job         string `json:"job,omitempty" level:"2"`
	Nonce       []byte `json:"nonce,omitempty" level:"2"`
	Incarnation uint64 `json:"incarnation,omitempty" level:"2"`
	Pass        uint64 `json:"pass,omitempty" level:"2"`
	// Audit is a manifest that replaces Job.Audit. It must have the same number of records.
	Audit Segment `json:"audit,omitzero" level:"2"`
	// Merge is set if Merged replaces the whole ledger, and includes the records of this pass.
	// Otherwise the ledger keeps its segments, because some of them could not be read.
	Merge  bool     `json:"merge,omitempty" level:"2"`
	Merged *Segment `json:"merged,omitempty" level:"2"`
	// Lost counts the entries of Merged with each kind of loss. It replaces Job.Lost if Merge is set.
	Lost map[string]int64 `json:"lost,omitempty" level:"3"`
}

// hasEvidence reports whether the records of the current pass may add to the ledger or remove from
// it. A pass that found an empty source does neither, because the source was probably not mounted.
func (j *Job) hasEvidence() bool {
	return j.Type == TypeCopy && j.Counts.Found() > j.Counts.Vanished && countLines(j.Audit) > 0
}

// ListedAll reports whether the current pass, once it has no tasks left, has a record for every
// object at the source.
func (j *Job) ListedAll() bool { return j.TasksLost == 0 && !j.hasGoneDirs() && !selectsByList(j.Spec) }

func countLines(list []Segment) (n int64) {
	for i := range list {
		n += list[i].Lines
	}
	return n
}

// replacesLedger reports whether the records of the current pass, which must have run all of its tasks,
// include everything in the ledger that still matters.
func (j *Job) replacesLedger() bool {
	l := j.Ledger
	switch {
	case l == nil, !l.Joined: // The tasks have not added the ledger's evidence to their records.
		return false
	case l.Unread && len(l.Unmerged) < MergeAfter: // A lost segment may still return.
		return false
	case j.Unordered.Misled: // The listing may have skipped keys.
		return false
	}
	return j.hasEvidence() && j.ListedAll()
}

// LedgerFor returns the ledger in which the tasks of a job look up their keys, or nil. The check of a
// migration borrows that of the migration.
func (s *State) LedgerFor(job *Job) *Ledger {
	d := s.jobs[job.Root()].Derived
	isCheck := job.Type == TypeVerify && d != nil && job.Root() == CheckID(d.Job)
	if isCheck && d.Current(s.jobs[d.Job]) {
		return s.LedgerForCheck(d.Job, job)
	}
	return job.Ledger
}

// LedgerForCheck returns the ledger that the migration with the given ID lends to its check, or to a
// child of its check.
func (s *State) LedgerForCheck(id string, check *Job) *Ledger {
	if check.Child != nil {
		id = ChildID(id, check.Child.Bucket.Source)
	}
	if s.jobs[id] == nil {
		return nil
	}
	return s.NextLedger(s.jobs[id])
}

// NextLedger returns the ledger that a job has once the records of its current pass are replaced.
func (s *State) NextLedger(old *Job) *Ledger {
	next, _ := s.nextLedger(old)
	return next
}

// nextLedger implements NextLedger. dropsKeys is set if the result lacks records that no later one repeats.
func (s *State) nextLedger(old *Job) (next *Ledger, dropsKeys bool) {
	if s.level < 2 {
		return nil, false
	}
	was := cmp.Or(old.Ledger, &Ledger{})
	next = &Ledger{Merged: was.Merged, Unmerged: was.Unmerged, Joined: s.level >= 4, Repeats: s.level >= 6}
	empty := next.Merged == nil && len(next.Unmerged) == 0
	ranBeforeUpgrade := next.Repeats && !was.Repeats
	if old.passCompleted() && old.replacesLedger() && !ranBeforeUpgrade {
		next.Merged, next.Unmerged, dropsKeys = nil, nil, was.Unread
	}
	hasNewRecords := old.hasEvidence() && countLines(old.Audit) > was.From
	if hasNewRecords && (!empty || old.startsLedger(s.level)) {
		next.Unmerged = append(slices.Clip(next.Unmerged), PassRecords{
			Incarnation: old.Incarnation, Pass: old.Pass, Audit: old.Audit, From: was.From,
			Copied: max(old.Counts.Copied, old.Counts.Moved),
		})
	}
	if n := countLines(old.ChangeRecords); n > 0 {
		next.Unmerged = append(slices.Clip(next.Unmerged), PassRecords{
			Incarnation: old.Incarnation, Pass: old.Pass, Audit: old.ChangeRecords, Copied: n, Changes: true,
		})
	}
	if next.Merged == nil && len(next.Unmerged) == 0 {
		return nil, dropsKeys
	}
	for s.level >= 4 && next.isTooLong() { // Each pass has the evidence for its own keys.
		next.Unmerged, dropsKeys = next.Unmerged[1:], true
	}
	for len(next.Unmerged) > maxUnmerged {
		fewest := slices.MinFunc(next.Unmerged, func(a, b PassRecords) int { return cmp.Compare(a.Copied, b.Copied) })
		i := slices.IndexFunc(next.Unmerged, func(p PassRecords) bool { return p.Copied == fewest.Copied })
		next.Unmerged = slices.Delete(next.Unmerged, i, i+1) // append has copied the slice
	}
	return next, dropsKeys
}

// startsLedger reports whether the records of the pass are worth keeping for a job that has no ledger yet.
func (j *Job) startsLedger(level int) bool {
	if j.Counts.Copied+j.Counts.Moved > 0 || len(j.Lost) > 0 {
		return true
	}
	if level >= 6 { // The keys that it has found equal decide what a neighbor may delete, even a later one.
		return true
	}
	return level >= 4 && (j.LedgerKeepsMD5() || j.NeedsCheck()) // Both use the records of skipped objects.
}

func (l *Ledger) isTooLong() bool {
	var lines int64
	for i := range l.Unmerged {
		lines += countLines(l.Unmerged[i].Audit)
	}
	return len(l.Unmerged) > maxUnmerged || len(l.Unmerged) > MergeAfter && lines > maxLedgerLines
}

// inheritLedger gives the job that follows old its ledger and its records of moved objects.
func (s *State) inheritLedger(job, old *Job) {
	next, dropsKeys := s.nextLedger(old)
	job.Ledger = next
	if s.level >= 6 && dropsKeys {
		job.LacksKeys = true
	}
	if next != nil && job.Ends != nil && job.Ends.WriteOnly { // Its pass cannot repeat a key that the source has lost.
		job.LacksKeys = true
	}
	if s.level >= 4 && s.hasMoved(old) {
		job.Moved = s.movedRecords(old)
	}
}

// hasMoved reports whether a job, or another in its family, has moved objects.
func (s *State) hasMoved(job *Job) bool {
	t := cmp.Or(s.jobs[job.Root()], job).Totals
	return t != nil && t.ByPasses.Moved+t.ByChanges.Moved > 0
}

// movedRecords returns segments that have the records of all objects that a job has moved.
func (s *State) movedRecords(job *Job) []Segment {
	return slices.Concat(s.movedByPasses(job), job.ChangeRecords)
}

// movedByPasses returns Job.Moved or, if the job has moved objects only below level 4, its equivalent.
func (s *State) movedByPasses(job *Job) []Segment {
	if job.Moved == nil && s.hasMoved(job) {
		return slices.Concat(job.Ledger.Segments(), job.Audit)
	}
	return job.Moved
}

// keepMoved adds the records of an advance to Job.Moved if it has moved objects. The caller must own job.
func (s *State) keepMoved(job *Job, c *AdvanceTask) {
	recordsMoves := c.Audit != nil && c.Counts.Moved+c.Counts.Stayed > 0
	if s.level >= 4 && recordsMoves && !job.IsFollower() {
		job.Moved = append(slices.Clip(s.movedByPasses(job)), *c.Audit)
	}
}

// MayDropMoves reports whether the ledger of a job will soon drop records of moved objects, unless a
// CarryEvidence puts them into Merged. That can happen only below level 4.
func (s *State) MayDropMoves(job *Job) bool {
	if s.level >= 4 || job.Ledger == nil {
		return false
	}
	halfFull := len(job.Ledger.Unmerged) >= maxUnmerged/2
	return halfFull && len(job.Audit) > 0 && s.hasMoved(job)
}

func (s *State) carryEvidence(old *Job, c CarryEvidence) error {
	for _, seg := range []*Segment{&c.Audit, c.Merged} {
		if seg == nil {
			continue
		}
		if err := checkSegment(seg); err != nil {
			return err
		}
	}
	if err := checkLosses(c.Lost); err != nil {
		return err
	}
	if old.Incarnation != c.Incarnation || old.Pass != c.Pass || old.Ledger == nil {
		return ErrJobState
	}
	if countLines(old.Audit) != c.Audit.Lines {
		return ErrStaleFrom
	}
	job := clone(old)
	job.Audit, job.Ledger = []Segment{c.Audit}, clone(old.Ledger)
	if c.Merge {
		job.Ledger = &Ledger{Merged: c.Merged, From: c.Audit.Lines}
		job.Lost = addClasses(job.FollowedLost, c.Lost)
	}
	job.Ledger.Checked, job.Ledger.Carried = job.Counts.Skipped+job.Counts.Filtered, true
	s.putJob(job)
	return nil
}

// Segments returns the segments that the ledger refers to directly. l may be nil.
func (l *Ledger) Segments() (all []Segment) {
	if l == nil {
		return nil
	}
	if l.Merged != nil {
		all = append(all, *l.Merged)
	}
	for i := range l.Unmerged {
		all = append(all, l.Unmerged[i].Audit...)
	}
	return all
}
