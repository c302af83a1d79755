package protocol

import (
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// KeyBound converts a key bound from the engine's form, in which "" means unbounded, to the state's
// form, which uses nil.
func KeyBound(key string) []byte {
	if key == "" {
		return nil
	}
	return []byte(key)
}

// EngineTask converts a granted task to the engine's form.
func EngineTask(t *fsm.Task) (transfer.Task, error) {
	task := transfer.Task{
		ID: t.ID, Epoch: t.Epoch, Kind: transfer.Kind(t.Kind), From: string(t.From), To: string(t.To),
		Line: t.Line, EndLine: t.EndLine, Retry: t.Retry, Delete: t.Delete, Takeover: t.Grants > 1,
		Move: t.Move, SkipsFolders: t.SkipsFolders,
	}
	for _, s := range t.Unanswered {
		seg, err := EngineSegment(s)
		if err != nil {
			return transfer.Task{}, err
		}
		task.Unanswered = append(task.Unanswered, seg)
	}
	if t.Segment != nil {
		seg, err := EngineSegment(*t.Segment)
		if err != nil {
			return transfer.Task{}, err
		}
		task.Segment = seg
	}
	if c := t.Changes; c != nil {
		task.Changes = &transfer.Changes{Created: time.Unix(0, c.Created), MayDelete: c.MayDelete, OnlyOwn: c.OnlyOwn}
	}
	for _, u := range t.Uploads {
		task.Uploads = append(task.Uploads, EngineUpload(u))
	}
	if p := t.Parts; p != nil {
		task.Parts = &transfer.PartsOf{Key: string(p.Key), UploadID: p.ID, Version: p.Version, PartSize: p.Part, Size: p.Size, Checkpoint: checkpointOf(p.Checkpoint)}
	}
	return task, nil
}

// EngineSegment converts a segment from the state's form to the engine's.
func EngineSegment(s fsm.Segment) (transfer.Segment, error) {
	seg := transfer.Segment{Lines: s.Lines, From: string(s.From), To: string(s.To), Keys: string(s.Keys)}
	if len(s.Name) != len(seg.Name) {
		return seg, fmt.Errorf("segment name has length %d, expected %d", len(s.Name), len(seg.Name))
	}
	copy(seg.Name[:], s.Name)
	return seg, nil
}

// StateSegment converts a segment from the engine's form to the state's. It returns nil if s is
// nil.
func StateSegment(s *transfer.Segment) *fsm.Segment {
	if s == nil {
		return nil
	}
	return &fsm.Segment{
		Name: append([]byte(nil), s.Name[:]...), Lines: s.Lines,
		From: KeyBound(s.From), To: KeyBound(s.To), Keys: KeyBound(s.Keys), First: s.First, Last: s.Last,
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

// EngineUpload converts an upload from the state's form to the engine's.
func EngineUpload(u *fsm.Upload) transfer.Upload {
	up := transfer.Upload{Key: string(u.Key), Known: u.Known, ID: u.ID, Version: u.Version, PartSize: u.Part, Checkpoint: checkpointOf(u.Checkpoint)}
	if u.Planned != 0 {
		up.Planned = time.Unix(0, u.Planned)
	}
	for _, sh := range u.Shares {
		up.Shares = append(up.Shares, EngineShare(ShareView{Share: sh}))
	}
	return up
}

// EngineDirs converts a job's record of its source, which may be nil.
func EngineDirs(dirs *fsm.SourceDirs) store.SourceDirs {
	if dirs == nil {
		return store.SourceDirs{}
	}
	return store.SourceDirs(*dirs)
}

// AdvanceCommand converts a task's progress to an AdvanceTask command. The leader fills in the
// time.
func AdvanceCommand(held fsm.TaskEpoch, a transfer.Advance) fsm.AdvanceTask {
	cmd := fsm.AdvanceTask{
		Task: held.Task, Epoch: held.Epoch, From: KeyBound(a.From), To: KeyBound(a.To), FromLine: a.FromLine, ToLine: a.ToLine,
		Done: a.Done, Counts: a.Counts, Objects: a.Objects, Bytes: a.Bytes, Digest: a.Digest.Bytes(),
		Classes: a.Classes, Failed: StateSegment(a.Failed), Audit: StateSegment(a.Audit), ToDelete: StateSegment(a.ToDelete),
		Parts: resultFrom(a.Parts), Unordered: a.Unordered, Lost: a.Lost, Replaced: a.Replaced, Unread: a.Unread,
		Folders: StateSegment(a.Folders), Unanswered: StateSegment(a.Unanswered), NewestFound: a.NewestFound,
		Snapshots: a.Snapshots, Deferred: StateSegment(a.Deferred), DeadLinks: StateSegment(a.DeadLinks),
		SourceDirs: (*fsm.SourceDirs)(a.SourceDirs), GoneDirs: a.GoneDirs,
	}
	if !a.Newest.IsZero() {
		cmd.Newest = a.Newest.UnixNano()
	}
	for _, e := range a.ExcludedCopies {
		cmd.ExcludedCopies = append(cmd.ExcludedCopies, fsm.ExcludedCopies(e))
	}
	for _, c := range a.Cuts {
		cmd.Cuts = append(cmd.Cuts, fsm.NewCut{
			From: KeyBound(c.From), To: KeyBound(c.To), Segment: StateSegment(c.Segment),
			Objects: c.Objects, Bytes: c.Bytes, Digest: c.Digest.Bytes(),
		})
	}
	return cmd
}

// EngineShare converts a delegated range of an upload's parts to the engine's form.
func EngineShare(sh ShareView) transfer.Share {
	out := transfer.Share{First: int(sh.First), End: int(sh.End), Waits: sh.Waits}
	if r := sh.Result; r != nil {
		out.Result = &transfer.PartsResult{
			Tags: r.Tags, CRC64: r.CRC64, CRC32C: r.CRC32C, CRC64ECMA: r.CRC64ECMA, Shown: r.Shown, Class: r.Class, Reason: r.Reason,
			ChangeTime: r.ChangeTime, Identity: r.Identity,
		}
	}
	return out
}

func resultFrom(r *transfer.PartsResult) *fsm.PartsResult {
	if r == nil {
		return nil
	}
	out := &fsm.PartsResult{Tags: r.Tags, CRC64: r.CRC64, CRC32C: r.CRC32C, CRC64ECMA: r.CRC64ECMA, Shown: r.Shown, Class: r.Class}
	out.ChangeTime, out.Identity = r.ChangeTime, r.Identity
	if r.Reason != "" {
		out.Reason = OneLine(r.Reason)
	}
	return out
}
