package fsm

import (
	"slices"
)

// shareParts creates a task for a range of parts of an open multipart upload, so that another node
// can send them. The range is recorded in the upload as a Share. If c.Back is set, shareParts
// instead takes back parts that no node is working on.
func (s *State) shareParts(c ShareParts) error {
	t, err := s.leasedTask(c.Task, c.Epoch)
	if err != nil {
		return err
	}
	i, found := findUpload(t.Uploads, c.Key)
	if !found || t.Uploads[i].ID == "" {
		return invalid("the key has no open multipart upload")
	}
	u := t.Uploads[i]
	if err := checkParts(u, &c); err != nil {
		return err
	}
	if c.Back {
		return s.reclaimParts(t, i, &c)
	}
	at, overlaps := overlap(u.Shares, c.First, c.End)
	switch {
	case overlaps && covers(u.Shares, c.First, c.End):
		return nil
	case overlaps:
		return ErrBadRange
	case len(u.Shares) >= maxShares:
		return invalid("the upload already has the maximum of %d shares", len(u.Shares))
	}
	job := clone(s.jobs[t.Job])
	part := &Task{
		Kind: PartsTask, Line: c.First, EndLine: c.End,
		Parts: &Parts{Owner: t.ID, Key: u.Key, ID: u.ID, Version: u.Version, Part: u.Part, Size: c.Size},
	}
	s.addTask(job, part)
	s.putJob(job)
	s.putShares(t, i, slices.Insert(slices.Clone(u.Shares), at, Share{First: c.First, End: c.End, Task: part.ID}))
	return nil
}

// checkParts verifies that the command's range of parts lies within the object.
func checkParts(u *Upload, c *ShareParts) error {
	switch {
	case c.Size <= 0 || c.Size > maxCount || c.First < 0 || c.End <= c.First:
		return invalid("invalid part range [%d, %d) for an object of size %d", c.First, c.End, c.Size)
	case c.End > maxParts || (c.End-1) > (c.Size-1)/u.Part:
		return ErrBadRange
	}
	return nil
}

// reclaimParts takes back a range of parts that was delegated to another task, unless that task is
// leased. The range must match a Share exactly. If none of the parts is delegated, the command was
// already applied, and succeeds.
func (s *State) reclaimParts(t *Task, i int, c *ShareParts) error {
	shares := t.Uploads[i].Shares
	at, overlaps := overlap(shares, c.First, c.End)
	if !overlaps {
		return nil
	}
	sh := shares[at]
	if sh.First != c.First || sh.End != c.End {
		return ErrBadRange
	}
	if part := s.tasks[sh.Task]; part != nil {
		if part.Leased() {
			return ErrNotPending
		}
		job := clone(s.jobs[t.Job])
		s.endTask(job, part)
		s.putJob(job)
	}
	s.putShares(t, i, slices.Delete(slices.Clone(shares), at, at+1))
	return nil
}

// overlap returns the index of the first Share that overlaps the parts [first, end). If there is
// none, overlaps is false, and the index is the position at which a Share for those parts would be
// inserted.
func overlap(shares []Share, first, end int64) (at int, overlaps bool) {
	at = slices.IndexFunc(shares, func(sh Share) bool { return sh.End > first })
	if at < 0 {
		return len(shares), false
	}
	return at, shares[at].First < end
}

// covers reports whether consecutive Shares cover exactly the parts [first, end). If so, the range
// has already been delegated, and may have been split since.
func covers(shares []Share, first, end int64) bool {
	at, _ := overlap(shares, first, end)
	for ; at < len(shares) && shares[at].First == first; at++ {
		if first = shares[at].End; first >= end {
			return first == end
		}
	}
	return false
}

// putShares replaces the list of Shares in the task's i-th upload.
func (s *State) putShares(t *Task, i int, shares []Share) {
	u := clone(t.Uploads[i])
	u.Shares = shares
	if len(shares) == 0 {
		u.Shares = nil
	}
	uploads := slices.Clone(t.Uploads)
	uploads[i] = u
	s.putUploads(t, uploads)
}

// changeShare replaces a parts task's Share with the result of calling the function change.
func (s *State) changeShare(part *Task, change func(Share) []Share) {
	owner := s.tasks[part.Parts.Owner]
	if owner == nil {
		return
	}
	i, found := findUpload(owner.Uploads, part.Parts.Key)
	if !found {
		return
	}
	shares := owner.Uploads[i].Shares
	at := slices.IndexFunc(shares, func(sh Share) bool { return sh.Task == part.ID })
	if at < 0 {
		return
	}
	s.putShares(owner, i, slices.Replace(slices.Clone(shares), at, at+1, change(shares[at])...))
}

// sharesFull reports whether the upload that a parts task belongs to already has the maximum number
// of shares.
func (s *State) sharesFull(part *Task) bool {
	owner := s.tasks[part.Parts.Owner]
	if owner == nil {
		return true
	}
	i, found := findUpload(owner.Uploads, part.Parts.Key)
	return !found || len(owner.Uploads[i].Shares) >= maxShares
}

// endShare stores the result of a parts task in its Share, where the task that owns the upload will
// find it.
func (s *State) endShare(part *Task, r *PartsResult) {
	s.changeShare(part, func(sh Share) []Share {
		sh.Task, sh.Result = 0, r
		return []Share{sh}
	})
}

// splitShare splits the Share of a parts task in two. The task head keeps the lower parts, and the
// task tail gets the upper parts.
func (s *State) splitShare(head, tail *Task) {
	s.changeShare(head, func(sh Share) []Share {
		return []Share{{First: sh.First, End: tail.Line, Task: head.ID}, {First: tail.Line, End: sh.End, Task: tail.ID}}
	})
}

// dropShares ends the parts tasks of uploads that were closed or whose owning task has ended.
func (s *State) dropShares(job *Job, uploads []*Upload) {
	for _, u := range uploads {
		for _, sh := range u.Shares {
			if part := s.tasks[sh.Task]; part != nil {
				s.endTask(job, part)
			}
		}
	}
}

// adoptShares makes t the owner of all parts tasks that belong to its uploads.
func (s *State) adoptShares(t *Task) {
	for _, u := range t.Uploads {
		for _, sh := range u.Shares {
			if part := s.tasks[sh.Task]; part != nil {
				part = clone(part)
				part.Parts = clone(part.Parts)
				part.Parts.Owner = t.ID
				s.putTask(part)
			}
		}
	}
}

// withoutShares returns a copy of uploads with the shares removed. It prepares uploads for a later
// owner after their parts tasks have ended.
func withoutShares(uploads []*Upload) []*Upload {
	out := slices.Clone(uploads)
	for i, u := range out {
		if u.Shares != nil {
			out[i] = clone(u)
			out[i].Shares = nil
		}
	}
	return out
}

// checkPartsAdvance validates the parts result in an AdvanceTask. A parts task reports exactly
// once, when it finishes, and includes only its result and the number of bytes transferred.
func checkPartsAdvance(t *Task, c *AdvanceTask) error {
	if t.Kind != PartsTask {
		if c.Parts != nil {
			return invalid("a %s task cannot report a result for parts", t.Kind)
		}
		return nil
	}
	switch r := c.Parts; {
	case r == nil || !c.Done:
		return invalid("a parts task must report exactly once, when it finishes")
	case c.Counts != Counts{BytesMoved: c.Counts.BytesMoved} || c.Objects != 0 || c.Bytes != 0 || len(c.Digest) != 0 ||
		len(c.Classes) != 0 || c.Failed != nil || c.DeadLinks != nil || c.Audit != nil || c.ToDelete != nil:
		return invalid("a parts task may only count bytes transferred")
	case r.Class == "" && len(r.Tags) != nameSize, len(r.Tags) > nameSize, len(r.CRC64) > sumSize, len(r.CRC32C) > sumSize, len(r.CRC64ECMA) > sumSize,
		len(r.Shown) > maxName, len(r.Class) > maxName, len(r.Reason) > maxReason:
		return invalid("the result of the parts task has a field of invalid length")
	}
	return nil
}
