package fsm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
)

const (
	// maxUnmerged limits the length of Ledger.Unmerged. The list gets that long only if many passes
	// in a row end early, or if the leader keeps failing to merge it.
	maxUnmerged = 16
	// MergeAfter is the length of Ledger.Unmerged at which a pass merges it even if the pass has no
	// unchanged objects that need evidence.
	MergeAfter = 4
)

// Ledger holds the evidence of the copies that a job's earlier passes made, so that the records of
// a later pass can carry it. It survives RedoJob. A Ledger is immutable.
type Ledger struct {
	// Merged is a manifest of segments with one entry per copied object, sorted by key. It is nil
	// if there are no entries.
	Merged *Segment `json:"merged,omitempty" level:"2"`
	// Unmerged holds the records of earlier passes that Merged does not include yet, oldest first.
	Unmerged []PassRecords `json:"unmerged,omitempty" level:"2"`
	// From is the number of records at the start of Job.Audit that Merged includes.
	From int64 `json:"from,omitempty" level:"2"`
	// Checked is the number of skipped and filtered objects of the current pass whose evidence has
	// been looked up.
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
// the leader has added the evidence from the job's Ledger. The leader sends it before FinishPass.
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

// EvidenceDue reports whether the pass has run all of its tasks and needs a CarryEvidence before it
// finishes. A job's first pass never does.
func (j *Job) EvidenceDue() bool {
	l := j.Ledger
	if l == nil || j.State != Running || j.Unfinished > 0 || !j.hasEvidence() {
		return false
	}
	return j.Counts.Skipped+j.Counts.Filtered > l.Checked || (len(l.Unmerged) >= MergeAfter || len(j.Lost) > 0) && !l.Carried
}

// hasEvidence reports whether the records of the current pass may add to the ledger or remove from
// it. A pass that found an empty source does neither, because the source was probably not mounted.
func (j *Job) hasEvidence() bool {
	return j.Type == TypeCopy && j.Counts.Found() > j.Counts.Vanished && countLines(j.Audit) > 0
}

// LedgerKeepsMD5 reports whether the job's ledger also has the MD5s of objects that it did not
// copy. A move needs none, because its objects are gone in the next pass.
func (j *Job) LedgerKeepsMD5() bool {
	var spec struct {
		RecordMD5 bool     `json:"record_md5"`
		Move      MoveSpec `json:"move"`
	}
	return json.Unmarshal(j.Spec, &spec) == nil && spec.RecordMD5 && !spec.Move.Enabled
}

// ListedAll reports whether the current pass, once it has no tasks left, has a record for every
// object at the source.
func (j *Job) ListedAll() bool { return j.TasksLost == 0 && !selectsByList(j.Spec) }

func countLines(list []Segment) (n int64) {
	for i := range list {
		n += list[i].Lines
	}
	return n
}

// nextLedger returns the ledger that a job has once the records of its current pass are replaced.
func (s *State) nextLedger(old *Job) *Ledger {
	if s.level < 2 {
		return nil
	}
	was := cmp.Or(old.Ledger, &Ledger{})
	next := &Ledger{Merged: was.Merged, Unmerged: was.Unmerged}
	empty := next.Merged == nil && len(next.Unmerged) == 0
	adds := old.Counts.Copied+old.Counts.Moved > 0 || len(old.Lost) > 0 || s.level >= 4 && old.LedgerKeepsMD5()
	if old.hasEvidence() && countLines(old.Audit) > was.From && (!empty || adds) {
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
		return nil
	}
	for len(next.Unmerged) > maxUnmerged {
		fewest := slices.MinFunc(next.Unmerged, func(a, b PassRecords) int { return cmp.Compare(a.Copied, b.Copied) })
		i := slices.IndexFunc(next.Unmerged, func(p PassRecords) bool { return p.Copied == fewest.Copied })
		next.Unmerged = slices.Delete(next.Unmerged, i, i+1) // append has copied the slice
	}
	return next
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

// sameLocations reports whether two specs have the same source and destination URLs.
func sameLocations(a, b json.RawMessage) bool {
	type side struct {
		URL json.RawMessage `json:"url"`
	}
	var x, y struct {
		Source      side `json:"source"`
		Destination side `json:"destination"`
	}
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	return bytes.Equal(x.Source.URL, y.Source.URL) && bytes.Equal(x.Destination.URL, y.Destination.URL)
}
