package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/finish"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Finish is the kind of task that sets hard links and the attributes of directories at the end of a
// pass. If Task.Spares is set, it leaves the directories alone.
const Finish Kind = "finish"

// finishDestination runs a Finish task, and commits a record for each key that lost a property.
func (t *taskRun) finishDestination(ctx context.Context) (err error) {
	keep, dirs := &t.job.Keep, t.task.Spares == ""
	f := &finish.Task{
		ID: t.task.ID, Takeover: t.task.Takeover, Requests: t.requests, Filter: t.job.Filter, Update: t.job.Update,
		HardLinks: keep.HardLinks, DirTimes: keep.DirTimes && dirs, Xattrs: keep.Xattrs && dirs, Owner: keep.Owner,
		KeepFiles: t.job.Compare == "missing" || t.job.BackupDir != "" || t.policy.protected,
		Protects:  t.timeProtector(), Join: t.newJoiner(store.ListOptions{Whole: true}),
	}
	defer f.Join.Close()
	f.AccessTimes = keep.AccessTimes
	if t.job.List != nil {
		f.Keys = func(visit func(string) error) error { return t.eachListedKey(ctx, visit) }
	}
	var losses []finish.Loss
	if t.job.SingleKey == nil {
		t.job.keepPermissions()
		if losses, err = f.Run(ctx, t.job.Source, t.job.Destination); err != nil {
			return err
		}
	}
	b := newBatch("", 0, t.engine.Now())
	for _, l := range losses {
		done := &keyResult{Record: t.record(&store.Object{Key: l.Key}), Counts: Counts{Lossy: 1}}
		done.Record.Outcome, done.Record.Lost = record.Incomplete, record.LossLines(l.Lost)
		b.add(done)
	}
	_, err = t.advance(ctx, b, true, nil)
	return err
}

// eachListedKey calls visit with each key in the job's key list.
func (t *taskRun) eachListedKey(ctx context.Context, visit func(key string) error) error {
	s := &listScan{scanRun: &scanRun{taskRun: t}}
	defer s.close()
	err := s.locate(ctx)
	for err == nil && s.pos < s.end {
		line, ok, readErr := s.line(ctx)
		if err = readErr; ok && err == nil {
			err = visit(line.Object().Key)
		}
	}
	return err
}
