package fsm

import "slices"

// MaxChangeBatches is the maximum length of Watch.Batches. The leader merges batches long before
// it is reached.
const MaxChangeBatches = 1024

// ChangeBatch refers to a segment of changed keys.
type ChangeBatch struct {
	ID      uint64  `json:"i,omitempty" level:"2"`
	Segment Segment `json:"s,omitzero" level:"2"`
	Since   int64   `json:"t,omitempty" level:"2"` // arrival time of its oldest change
}

// QueueSummary describes the pending changes, as the leader last saw them.
type QueueSummary struct {
	Keys    int64 `json:"keys,omitempty" level:"2"`    // all pending keys
	Failing int64 `json:"failing,omitempty" level:"2"` // keys whose last attempt failed
	Held    int64 `json:"held,omitempty" level:"2"`    // deletions that would exceed a delete limit
	// Problem says why changes are not being applied, or is "" if nothing prevents that.
	Problem string `json:"problem,omitempty" level:"2"`
	// Failures holds the oldest failing keys, up to MaxFailingKeys.
	Failures []FailingKey `json:"failures,omitempty" level:"2"`
	// Slowest names the key with the oldest pending change for display, if that has waited for some seconds.
	Slowest string `json:"slowest,omitempty" level:"6"`
}

// MaxFailingKeys is the maximum length of QueueSummary.Failures.
const MaxFailingKeys = 20

// FailingKey is a changed key whose last attempt failed.
type FailingKey struct {
	Key    []byte `json:"key,omitempty" level:"2"` // BUCKET/KEY if the job copies all buckets
	Class  string `json:"class,omitempty" level:"2"`
	Reason string `json:"reason,omitempty" level:"2"`
}

// QueueChanges records what a job's feed or the API has received. A job that has stopped following
// still counts dropped events.
type QueueChanges struct {
	Job     string        `json:"job,omitempty" level:"2"`
	Nonce   []byte        `json:"nonce,omitempty" level:"2"`
	Batches []ChangeBatch `json:"batches,omitempty" level:"2"` // Apply assigns the IDs
	Dropped int64         `json:"dropped,omitempty" level:"2"`
	Gap     string        `json:"gap,omitempty" level:"2"` // if set, the reason for a gap
	// Internal is set if the leader chose the keys, so that they are not changes at the source.
	Internal bool `json:"internal,omitempty" level:"3"`
	// ChangedIn is the pass whose Proof.Changed the batches or the gap account for, or 0.
	ChangedIn uint64 `json:"changed_in,omitempty" level:"3"`
	At        int64  `json:"at,omitempty" level:"2"`
	// LastKey is the last key in Batches, as in FailingKey. It may be nil.
	LastKey []byte `json:"last_key,omitempty" level:"7"`
}

// TrimChanges removes the batches whose keys are settled, or have been copied to new batches.
type TrimChanges struct {
	Job     string        `json:"job,omitempty" level:"2"`
	Nonce   []byte        `json:"nonce,omitempty" level:"2"`
	Remove  []uint64      `json:"remove,omitempty" level:"2"`
	Batches []ChangeBatch `json:"batches,omitempty" level:"2"` // Apply assigns the IDs
	// Queue describes the keys of the batches up to the ID Through.
	Queue   QueueSummary `json:"queue,omitzero" level:"2"`
	Through uint64       `json:"through,omitempty" level:"2"`
	// Gap is set if pending keys are discarded. It is the reason for the pass that replaces them.
	Gap string `json:"gap,omitempty" level:"2"`
	At  int64  `json:"at,omitempty" level:"2"`
}

func (s *State) queueChanges(old *Job, c QueueChanges) error {
	onlyCounts := old.Watch != nil && len(c.Batches) == 0 && c.Gap == ""
	if !old.Listening() && !onlyCounts {
		return ErrJobState
	}
	if c.Dropped < 0 || c.Dropped > maxCount {
		return invalid("the number of dropped events (%d) is out of range", c.Dropped)
	}
	job := old.withOwnWatch()
	w := job.Watch
	if err := w.addBatches(c.Batches); err != nil {
		return err
	}
	for i := range c.Batches {
		w.Queue.Keys += c.Batches[i].Segment.Lines
		if !c.Internal {
			w.Received, w.LastChange = w.Received+c.Batches[i].Segment.Lines, c.At
		}
	}
	if len(c.Batches) > 0 && !c.Internal {
		w.LateKey = nil
		if w.Cutover.Stopped != 0 && checkKey(c.LastKey) == nil {
			w.LateKey = c.LastKey
		}
	}
	if len(c.Batches) > 0 && w.Cutover.Holding() {
		w.Cutover.Drained = 0
	}
	if len(c.Batches) > 0 && !old.Following() { // Only a pass may write now.
		w.Batches, w.Queue = nil, QueueSummary{}
		job.openGap("the source changed after it was safe to switch", c.At)
	}
	if p := job.Proof; p != nil && p.Pass == c.ChangedIn {
		job.Proof = clone(p)
		job.Proof.Changed = 0
	}
	w.Dropped += c.Dropped
	if c.Gap != "" {
		job.openGap(c.Gap, c.At)
	}
	s.putJob(job)
	return nil
}

func (s *State) trimChanges(old *Job, c TrimChanges) error {
	if !old.Following() {
		return ErrJobState
	}
	job := old.withOwnWatch()
	w := job.Watch
	if c.Gap != "" && len(w.Batches) > 0 {
		job.openGap(c.Gap, w.OldestChange())
	}
	w.Batches, w.Queue = nil, c.Queue
	w.Queue.Problem, w.Queue.Slowest = truncate(c.Queue.Problem), truncate(c.Queue.Slowest)
	for _, b := range old.Watch.Batches {
		if slices.Contains(c.Remove, b.ID) {
			continue
		}
		w.Batches = append(w.Batches, b)
		if b.ID > c.Through {
			w.Queue.Keys += b.Segment.Lines
		}
	}
	if err := w.addBatches(c.Batches); err != nil {
		return err
	}
	s.putJob(job)
	return nil
}

// addBatches numbers and appends batches. The caller must own w, and discard it after an error.
func (w *Watch) addBatches(batches []ChangeBatch) error {
	if len(w.Batches)+len(batches) > MaxChangeBatches {
		return invalid("a job may have at most %d batches of changes", MaxChangeBatches)
	}
	w.Batches = slices.Clip(w.Batches)
	for _, b := range batches {
		if err := checkSegment(&b.Segment); err != nil {
			return err
		}
		w.LastBatch++
		b.ID = w.LastBatch
		w.Batches = append(w.Batches, b)
	}
	return nil
}

// watchSegments returns the job's batches and the records of its applied changes.
func (j *Job) watchSegments() []Segment {
	all := slices.Clone(j.ChangeRecords)
	if j.Watch != nil {
		for i := range j.Watch.Batches {
			all = append(all, j.Watch.Batches[i].Segment)
		}
	}
	return all
}
