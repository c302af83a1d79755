package scheduler

import (
	"encoding/hex"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

// Commands and states keep keys as bytes, with nil for an absent bound; package transfer has strings and "".

func bound(key string) []byte {
	if key == "" {
		return nil
	}
	return []byte(key)
}

// taskOf makes the engine's form of a granted task.
func taskOf(t *fsm.Task) (transfer.Task, error) {
	task := transfer.Task{
		ID: t.ID, Epoch: t.Epoch, Kind: transfer.Kind(t.Kind), From: string(t.From), To: string(t.To),
		Line: t.Line, EndLine: t.EndLine, Retry: t.Retry, Delete: t.Delete, Takeover: t.Grants > 1,
	}
	if t.Segment != nil {
		seg, err := segmentOf(*t.Segment)
		if err != nil {
			return transfer.Task{}, err
		}
		task.Segment = seg
	}
	for _, u := range t.Uploads {
		task.Uploads = append(task.Uploads, uploadOf(u))
	}
	if p := t.Parts; p != nil {
		task.Parts = &transfer.PartsOf{Key: string(p.Key), UploadID: p.ID, Version: p.Version, PartSize: p.Part, Size: p.Size, Checkpoint: checkpointOf(p.Checkpoint)}
	}
	return task, nil
}

func segmentOf(s fsm.Segment) (transfer.Segment, error) {
	seg := transfer.Segment{Lines: s.Lines, From: string(s.From), To: string(s.To), Keys: string(s.Keys)}
	if len(s.Name) != len(seg.Name) {
		return seg, fmt.Errorf("segment name of %d bytes, not %d", len(s.Name), len(seg.Name))
	}
	copy(seg.Name[:], s.Name)
	return seg, nil
}

func segmentFrom(s *transfer.Segment) *fsm.Segment {
	if s == nil {
		return nil
	}
	return &fsm.Segment{
		Name: append([]byte(nil), s.Name[:]...), Lines: s.Lines,
		From: bound(s.From), To: bound(s.To), Keys: bound(s.Keys), First: s.First, Last: s.Last,
	}
}

func checkpointOf(c *fsm.Checkpoint) *transfer.Checkpoint {
	if c == nil {
		return nil
	}
	out := &transfer.Checkpoint{Segment: transfer.Segment{Lines: c.Segment.Lines}, Bytes: c.Bytes}
	copy(out.Segment.Name[:], c.Segment.Name)
	return out
}

func uploadOf(u *fsm.Upload) transfer.Upload {
	up := transfer.Upload{Key: string(u.Key), Known: u.Known, ID: u.ID, Version: u.Version, PartSize: u.Part, Checkpoint: checkpointOf(u.Checkpoint)}
	if u.Planned != 0 {
		up.Planned = time.Unix(0, u.Planned)
	}
	for _, sh := range u.Shares {
		up.Shares = append(up.Shares, shareOf(ShareView{Share: sh}))
	}
	return up
}

// advanceFrom makes the command that settles what a task did; the leader stamps its time.
func advanceFrom(held fsm.TaskEpoch, a transfer.Advance) fsm.AdvanceTask {
	cmd := fsm.AdvanceTask{
		Task: held.Task, Epoch: held.Epoch, From: bound(a.From), To: bound(a.To), FromLine: a.FromLine, ToLine: a.ToLine,
		Done: a.Done, Counts: a.Counts, Objects: a.Objects, Bytes: a.Bytes, Digest: a.Digest.Bytes(),
		Classes: a.Classes, Failed: segmentFrom(a.Failed), Audit: segmentFrom(a.Audit), ToDelete: segmentFrom(a.ToDelete),
		Parts: resultFrom(a.Parts),
	}
	if !a.Newest.IsZero() {
		cmd.Newest = a.Newest.UnixNano()
	}
	for _, c := range a.Cuts {
		cmd.Cuts = append(cmd.Cuts, fsm.NewCut{
			From: bound(c.From), To: bound(c.To), Segment: segmentFrom(c.Segment),
			Objects: c.Objects, Bytes: c.Bytes, Digest: c.Digest.Bytes(),
		})
	}
	return cmd
}

// stampPass writes into an opened job what belongs to the pass and is known only once the pass began. A filter's time goes by the source's clock:
// what was modified at that time has an older one there if the clock is behind. All nodes go by what the state has.
func stampPass(opened *transfer.Job, j *fsm.Job) {
	opened.ID, opened.Nonce, opened.Type = j.ID, hex.EncodeToString(j.Nonce), j.Type
	opened.Pass, opened.Edited = j.Pass, j.Unseen
	opened.PassStart, opened.PrevStart, opened.PrevEnd = timeOf(j.PassClock), timeOf(j.PrevStart), timeOf(j.PrevEnd)
	opened.PrevWrote, opened.Skew = timeOf(j.PrevWrote), time.Duration(j.SkewNanos)
	if f := opened.Filter; f != nil && !f.Since.IsZero() && j.PassClock != 0 {
		behind := min(0, time.Duration(j.PassClock-j.Started))
		f.Since = f.Since.Add(behind)
		if !f.CatchUp.Modified.IsZero() {
			f.CatchUp.Modified = f.CatchUp.Modified.Add(behind)
		}
	}
}

func timeOf(unixNano int64) time.Time {
	if unixNano == 0 {
		return time.Time{}
	}
	return time.Unix(0, unixNano)
}
