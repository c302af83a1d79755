package bucketsetup

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// entries yields the entries of all jobs that have written to the destination bucket.
func (s *setup) entries() iter.Seq[*fsm.Writer] {
	return func(yield func(*fsm.Writer) bool) {
		for _, d := range s.Job.BucketRecords {
			for i := range d.Writers {
				if d.At.SameBucket(&s.Ends.Destination) && !yield(&d.Writers[i]) {
					return
				}
			}
		}
	}
}

// inUse reports whether a cutover has declared it safe to switch to any part of the destination bucket.
func (s *setup) inUse() bool { return s.protectedSince() != 0 }

// protectedSince returns the time of the latest such cutover, or 0.
func (s *setup) protectedSince() int64 {
	since := max(s.Job.Guard.ProtectedSince(), s.Job.Cutover().Ready)
	for w := range s.entries() {
		since = max(since, w.Protected)
	}
	return since
}

// inherit takes over the latest knowledge that other jobs have of the bucket. A job that fills only a
// prefix must have the same source bucket, because its settings would also apply to the other objects.
func (s *setup) inherit() {
	if s.ownerChecked { // The job has just created the bucket.
		return
	}
	whole := strings.Trim(s.Destination.At.Path, "/") == ""
	for w := range s.entries() {
		b, sameSource := w.Bucket, w.Source.SameBucket(&s.Ends.Source)
		if !b.Managed() || !whole && !sameSource {
			continue
		}
		if s.state.Managed() && creationLimit(b) <= creationLimit(&s.state) { // The job's own knowledge is newer.
			continue
		}
		s.state.Created, s.state.Adopted, s.state.CreatedBy = b.Created, b.Adopted, creationLimit(b)
		if sameSource && b.Policy != "" {
			s.state.Policy = b.Policy
		}
	}
}

// adoptExisting lets the job complete a bucket that Brigade did not create, if the user has asked for that,
// or for going back to it.
func (s *setup) adoptExisting() {
	goesBack := s.reversedSwitch() != nil && !s.inUse() && s.mayCarryBack()
	requested := goesBack || s.Spec.Buckets.Existing == fsm.ExistingConfigure
	if s.state.Managed() || !requested || s.Destination.At.Bucket == "" {
		return
	}
	// Earlier outcomes may describe a bucket that has been replaced.
	s.state.Settings = slices.DeleteFunc(slices.Clone(s.state.Settings), func(v fsm.BucketSetting) bool { return v.Digest != "" })
	s.state.Adopted, s.state.CreatedBy = true, time.Now().Add(creationWindow).UnixNano()
}

// recorded returns the digests of the other values that the job may treat as its own. Those are the rules
// of any rehearsal, and the settings that other jobs have copied from the same bucket.
func (c *settingCopy) recorded() (digests []string) {
	for w := range c.entries() {
		sameCopy := c.wants(c.name) && w.Source.SameBucket(&c.Ends.Source)
		if w.Bucket == nil || !c.belongsToCutover() && !sameCopy {
			continue
		}
		for _, v := range w.Bucket.Settings {
			if v.Name == c.name {
				digests = append(digests, v.Digest, v.Due)
			}
		}
	}
	return digests
}
