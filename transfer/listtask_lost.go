package transfer

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// listText returns all lines of the task's segment. If the spool cannot supply a list cut, its
// lines are rebuilt from the cut's range. That does not change the replicated state, so it is safe
// even if the nodes that hold the segment are only briefly unavailable.
func (t *taskRun) listText(ctx context.Context) ([]byte, error) {
	const op = "read the task's list"
	seg := &t.task.Segment
	data, lost := t.engine.Spool.Get(ctx, seg.Name)
	if lost == nil {
		text, err := record.Decompress(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", op, err)
		}
		return text, nil
	}
	if seg.Keys == "" || ctx.Err() != nil {
		return nil, record.SpoolError(ctx, op, record.SegmentLost, lost)
	}
	derive := t.deriveFromListing
	if t.job.List != nil {
		derive = t.deriveFromKeyList
	}
	candidates, err := derive(ctx)
	if err != nil && store.ClassOf(err) != store.Changed {
		return nil, fmt.Errorf("rebuild the task's lost list: %w", err)
	}
	// The task's line numbers stay valid, and each key is counted once, only if the keys and their
	// order are identical.
	for _, c := range candidates {
		if text := c.lines(); c.objects == seg.Lines && keylist.KeysDigest(text) == seg.Keys {
			t.engine.Log.Info("rebuilt a task's list because no node could supply it", "job", t.job.ID, "task", t.task.ID)
			return text, nil
		}
	}
	return nil, record.SpoolError(ctx, op, record.SegmentLost, fmt.Errorf("cannot rebuild the list because its key range has changed since the scan: %w", lost))
}

// deriveFromListing lists the range of the task's cut and returns candidates for the original cut.
// A new listing does not show which keys needed work at the time of the scan, or which had not yet
// arrived at the source, so there is one candidate for each combination of assumptions.
func (t *taskRun) deriveFromListing(ctx context.Context) ([]*openCut, error) {
	seg := &t.task.Segment
	opts := store.ListOptions{From: seg.From, To: seg.To, Whole: true, Since: t.job.sourceSince()}
	j := t.newJoiner(opts)
	defer j.Close()
	scan := t.asScan("", "") // compare keys in the same way as the original scan
	var all, allOld, work, oldWork openCut
	for {
		p, ok, err := j.Next(ctx)
		if err != nil {
			return nil, err
		}
		if !ok {
			return []*openCut{&all, &work, &allOld, &oldWork}, nil
		}
		if t.stopping() {
			return nil, ErrStopped
		}
		if p.Src == nil {
			continue
		}
		l := scan.classify(p)
		if l.reason != "" {
			continue
		}
		needed := l.work(t) || t.job.Type == TypeCopy && p.Dst != nil &&
			(t.job.writtenThisPass(p.Dst) || t.job.mayHaveStamped(p.Src, p.Dst))
		old := p.Src.ModTime.Before(t.job.PassStart) && p.Src.Written.Before(t.job.PassStart)
		add := func(c *openCut, wanted bool) {
			if wanted && c.objects <= seg.Lines {
				c.addEntry(&l, true)
			}
		}
		add(&all, true)
		add(&allOld, old)
		add(&work, needed)
		add(&oldWork, needed && old)
	}
}

// deriveFromKeyList reads the part of the job's list from which the task's cut was made.
func (t *taskRun) deriveFromKeyList(ctx context.Context) ([]*openCut, error) {
	s := &listScan{scanRun: &scanRun{taskRun: t.asScan(t.task.Segment.From, t.task.Segment.To)}}
	if err := s.locate(ctx); err != nil {
		return nil, err
	}
	defer s.close()
	cut := &openCut{}
	for s.pos < s.end {
		line, ok, err := s.line(ctx)
		if err != nil {
			return nil, err
		}
		if !ok || line.Problem != "" {
			continue
		}
		if l := t.lineEntry(&line); l.reason == "" {
			cut.addEntry(&l, false)
		}
	}
	return []*openCut{cut}, nil
}

// asScan returns a taskRun that reads a range in the same way as a scan, but cannot commit.
func (t *taskRun) asScan(from, to string) *taskRun {
	env := *t.taskEnv
	env.task, env.committer = &Task{Kind: Scan, From: from, To: to}, nil
	return newTaskRun(&env)
}
