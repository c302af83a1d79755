package fsm

import (
	"encoding/json"
	"slices"
	"strings"
)

// Going back must not undo a removal on either server. Brigade deletes no bucket, version or user, so
// the operator decides about each one that a server still has.

const (
	removalsLevel = 7 // the feature level of the facts in this file
	// MaxRemovedBuckets is the maximum length of each list in RemovedBuckets. Later passes name the rest.
	MaxRemovedBuckets = 50
	// identitiesBudget limits the size of all copies of Writer.Identities from one switch, in bytes.
	identitiesBudget = 8 * MaxUsersShared
)

// RemovedBuckets holds the source's names of the buckets that both servers have had, and that only one has now.
type RemovedBuckets struct {
	AtSource      []string `json:"at_source,omitempty" level:"7"`      // deleted at the source
	AtDestination []string `json:"at_destination,omitempty" level:"7"` // deleted at the destination
}

func (r RemovedBuckets) clipped() RemovedBuckets {
	return RemovedBuckets{clipNames(r.AtSource, MaxRemovedBuckets), clipNames(r.AtDestination, MaxRemovedBuckets)}
}

// Revives reports whether going back may undo removals in the source bucket with the given name.
func (m *MigrationSpec) Revives(bucket string) bool {
	return bucket != "" && slices.Contains(strings.Split(m.Revive, ","), bucket)
}

// RemovedBuckets returns Buckets.Removed, which is empty unless the job is a parent.
func (j *Job) RemovedBuckets() RemovedBuckets {
	if !j.IsParent() {
		return RemovedBuckets{}
	}
	return j.Buckets.Removed
}

// WouldRevive reports whether a switch to the destination would undo the removal of a bucket or a version.
func (j *Job) WouldRevive() bool {
	removed := j.RemovedBuckets()
	return len(removed.AtSource)+len(removed.AtDestination) > 0 || j.Counts.Revived > 0
}

// keepsDeletedBucket reports whether the destination may still have a bucket that a parent's source has lost
// since the switch.
func (s *State) keepsDeletedBucket(parent *Job, name string) bool {
	if s.level < removalsLevel || slices.Contains(parent.Buckets.Removed.AtSource, name) {
		return true
	}
	var spec Spec
	return json.Unmarshal(parent.Spec, &spec) == nil && spec.Migration.Revives(name)
}

// noteIdentities adds the users of a parent to the records of its switch, which outlive the job. Several
// buckets get them, because an operator may release one.
func (s *State) noteIdentities(root *Job) {
	if s.level < removalsLevel || !root.hasInstalledUsers() || root.Users.Shared == nil {
		return
	}
	children, shared := s.Children(root.ID), root.Users.Shared
	for _, child := range children[:min(len(children), identitiesBudget/len(shared))] {
		s.updateWriter(child, func(w *Writer) { w.Identities = shared })
	}
}

// SwitchRecords returns the records that show whether the parent with the given ID goes back, and which
// buckets and users both servers have had. It returns nil unless another job has switched a bucket.
func SwitchRecords(records []*Destination, parent string) (found []Destination) {
	servers := map[string]bool{}
	for _, d := range records {
		for i := range d.Writers {
			w := &d.Writers[i]
			isOwn := strings.HasPrefix(w.Job, parent+ChildSeparator)
			if w.Protected != 0 && !isOwn && d.At.BucketName() != "" {
				for _, server := range append([]string{d.At.Server, w.Source.Server}, w.Aliases...) {
					servers[server] = true
				}
			}
		}
	}
	for _, d := range records {
		if !servers[d.At.Server] || d.At.BucketName() == "" {
			continue
		}
		record := Destination{At: d.At}
		for _, w := range d.Writers {
			if w.Found == nil { // A verify job has copied nothing.
				record.Writers = append(record.Writers, Writer{
					Source: w.Source, Aliases: w.Aliases, Protected: w.Protected, Identities: w.Identities,
				})
			}
		}
		found = append(found, record)
	}
	return found
}

// WithSwitchRecords returns a copy of a migration of several buckets that has its SwitchRecords in
// Job.BucketRecords. It returns any other job as it is.
func (s *State) WithSwitchRecords(job *Job) *Job {
	if !job.IsParent() || !job.IsMigration() {
		return job
	}
	job = clone(job)
	job.BucketRecords = SwitchRecords(s.destinations, job.ID)
	return job
}
