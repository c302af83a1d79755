package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/finish"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Finish is the kind of task that sets hard links and the attributes of directories at the end of a
// pass. If Task.Spares is set, it leaves the directories alone.
const Finish Kind = "finish"

// Finishing holds the inputs that only a Finish task has.
type Finishing struct {
	// Records holds all records of the pass, if they name every directory that the source had.
	// Otherwise it is nil.
	Records []Segment
	// Notes is the Advance.Notes of the task's latest advance. NotesLost is set if that list cannot
	// be read.
	Notes     []Segment
	NotesLost bool
}

// errYielded ends a Finish task that its committer has asked to release its slot.
var errYielded = errors.New("the task has yielded")

// finishDestination runs a Finish task. Its last advance has a record for each key that lost a
// property, because one key can lose properties in several steps, and must be counted once.
func (t *taskRun) finishDestination(ctx context.Context) error {
	f := t.newFinisher()
	var losses []finish.Loss
	if t.job.SingleKey == nil {
		var err error
		if f.Selected, err = t.keysToFinish(ctx); err != nil {
			return err
		}
		if f.Selected != nil {
			defer f.Selected.Close()
		}
		t.job.keepPermissions()
		losses, err = f.Run(ctx, t.job.Source, t.job.Destination)
		if errors.Is(err, errYielded) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	b := newBatch(f.Checkpoints.From, 0, t.engine.Now())
	b.to = t.task.To
	for _, l := range losses {
		done := &keyResult{Record: t.record(&store.Object{Key: l.Key}), Counts: Counts{Lossy: 1}}
		done.Record.Outcome, done.Record.Lost = record.Incomplete, record.LossLines(l.Lost)
		t.noteLostACL(&done.Record)
		b.add(done)
	}
	_, err := t.advance(ctx, b, true, nil)
	return err
}

func (t *taskRun) newFinisher() *finish.Task {
	keep, dirs, in := &t.job.Keep, t.task.Spares == "", &t.task.Finishing
	f := &finish.Task{
		ID: t.task.ID, Takeover: t.task.Takeover, Requests: t.requests, Filter: t.job.Filter, Update: t.job.Update,
		HardLinks: keep.HardLinks, DirTimes: keep.DirTimes && dirs, Xattrs: keep.Xattrs && dirs, Owner: keep.Owner,
		KeepFiles: t.job.Compare == "missing" || t.job.BackupDir != "" || t.policy.protected,
		Protects:  t.timeProtector(), Switched: t.protectsKey, Admit: t.admitFinishing,
		List: func(from string) *listing.Joiner { return t.newJoiner(store.ListOptions{From: from, Whole: true}) },
		Checkpoints: &finish.Checkpoints{
			From: t.task.From, Notes: in.Notes, NotesLost: in.NotesLost,
			Spool: t.engine.Spool, Now: t.engine.Now, Every: advanceEvery, Commit: t.advanceFinishing,
		},
	}
	f.AccessTimes = keep.AccessTimes
	return f
}

// advanceFinishing implements finish.Checkpoints.Commit.
func (t *taskRun) advanceFinishing(ctx context.Context, from, to string, notes []Segment) error {
	yield, err := t.committer.Advance(ctx, Advance{From: from, To: to, Notes: notes})
	if yield && err == nil {
		return errYielded
	}
	return err
}

// admitFinishing implements finish.Task.Admit. The work on a key takes a permit and a slot, like a
// small object.
func (t *taskRun) admitFinishing(ctx context.Context) (release func(), err error) {
	admission := t.requests.WithSizeClass(false).Admission()
	if !admission.TryEnter() {
		err := limit.UntilStopping(ctx, t.lease, func(ctx context.Context) error { return admission.Enter(ctx, false) })
		if err != nil {
			return nil, request.Canceled(err)
		}
	}
	if err := t.engine.Slots.AcquireFor(ctx, t.lease, t.job.ID); err != nil {
		admission.Leave()
		return nil, request.Canceled(err)
	}
	began := time.Now()
	return func() {
		t.engine.Slots.Release(t.job.ID)
		admission.Completed(began, concurrency.RequestWork)
		admission.Leave()
	}, nil
}

// keysToFinish returns the keys that a Finish task visits, or nil if it has to list both stores.
func (t *taskRun) keysToFinish(ctx context.Context) (*finish.Keys, error) {
	keys := finish.NewKeys()
	var err error
	switch {
	case t.job.List != nil:
		err = t.addListedKeys(ctx, keys)
		if err == nil {
			return keys, nil
		}
	case t.scope != "" && t.task.Finishing.Records != nil:
		if t.addRecordedKeys(ctx, keys) == nil {
			return keys, nil
		}
		// The listings replace records that cannot be used, and report a task that has been
		// interrupted.
	}
	keys.Close()
	return nil, err
}

// addListedKeys adds the selected keys in the job's key list.
func (t *taskRun) addListedKeys(ctx context.Context, keys *finish.Keys) error {
	s := &listScan{scanRun: &scanRun{taskRun: t}}
	defer s.close()
	err := s.locate(ctx)
	for err == nil && s.pos < s.end {
		line, ok, readErr := s.line(ctx)
		if readErr != nil {
			return readErr
		}
		if ok && t.job.Filter.KeyReason(line.Object().Key) == "" {
			err = t.addToFinish(keys, line.Object().Key, true)
		}
	}
	return err
}

func (t *taskRun) addToFinish(keys *finish.Keys, key string, mayBeLinked bool) error {
	if t.stopping() {
		return ErrStopped
	}
	limit.ReportProgress(t.lease, 1)
	if mayBeLinked && t.job.Keep.HardLinks {
		if err := keys.AddName(key); err != nil {
			return err
		}
	}
	return keys.AddDirs(key)
}

// A Finish task looks up each file whose record does not show its number of names. Listing is
// cheaper if there are more of them than fewUnknown, plus one in unknownShare records.
const (
	fewUnknown   = 1000
	unknownShare = 10
)

var errTooManyUnknown = errors.New("the records of too many files do not show whether they are hard links")

// peekingSpool is a Spool that can read the segments of other nodes without keeping them.
type peekingSpool interface {
	Peek(ctx context.Context, name [32]byte) ([]byte, error)
}

// addRecordedKeys adds the directories that the pass has seen, and the files that may have had
// several names.
func (t *taskRun) addRecordedKeys(ctx context.Context, keys *finish.Keys) error {
	var total, unknown int64
	for _, s := range t.task.Finishing.Records {
		total += s.Lines
	}
	get := t.engine.Spool.Get
	if spool, ok := t.engine.Spool.(peekingSpool); ok {
		get = spool.Peek
	}
	var decoder record.Decoder
	for _, s := range t.task.Finishing.Records {
		data, err := get(ctx, s.Name)
		if err != nil {
			return err
		}
		for line, err := range record.Lines(data) {
			if err != nil {
				return err
			}
			r, err := decoder.Decode(line)
			if err != nil {
				return err
			}
			found, selected := r.EqualAttributes(), isSelectedFile(r)
			if selected && found.Scope == "" {
				unknown++
			}
			if unknown > fewUnknown+total/unknownShare {
				return errTooManyUnknown
			}
			if err := t.addToFinish(keys, r.RawKey(), selected && !found.OneName); err != nil {
				return err
			}
		}
	}
	return nil
}

// isSelectedFile reports whether r is the record of a source file or link that the job's filter
// selects.
func isSelectedFile(r *record.Record) bool {
	switch {
	case r.IsFolder(), r.Outcome == record.Vanished:
		return false
	case r.Outcome == record.Filtered:
		return r.IsConflict() || r.IsKeptDifferent()
	}
	return describesSourceKey(r.Outcome)
}
