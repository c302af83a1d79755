package fsm

import (
	"bytes"
	"slices"
)

// Writer.Bucket shows later jobs that Brigade has created a bucket, and which settings it has installed
// there. A setting is Brigade's if its value has any recorded digest, so the entries need no order.

// shared returns the part of b that other jobs need, or nil if there is none. b may be nil.
func (b *Bucket) shared() *Bucket {
	switch {
	case b.Managed():
	case b != nil && len(b.Baselines) > 0:
		return &Bucket{Baselines: b.Baselines}
	default:
		return nil
	}
	shared := &Bucket{Intent: b.Intent, Created: b.Created, CreatedBy: b.CreatedBy, Adopted: b.Adopted, Policy: b.Policy}
	shared.Baselines = b.Baselines
	for _, v := range b.Settings {
		if v.Digest != "" || v.Due != "" {
			shared.Settings = append(shared.Settings, BucketSetting{Name: v.Name, Digest: v.Digest, Due: v.Due})
		}
	}
	return shared
}

// BucketName returns the bucket of a location, or "" if it is a directory.
func (l *Location) BucketName() string {
	if l.Server == "file" {
		return ""
	}
	name, _, _ := bytes.Cut(l.Path, []byte("/"))
	return string(name)
}

// SameBucket reports whether l and m are in one bucket.
func (l *Location) SameBucket(m *Location) bool {
	return l.Server == m.Server && l.BucketName() == m.BucketName() && l.BucketName() != ""
}

// BucketRecords returns those of the records that are in a bucket with the given name, on any server,
// or that describe a copy of such a bucket. Their entries have only Source, Aliases, Protected and Bucket.
func BucketRecords(records []*Destination, name string) []Destination {
	return bucketRecords(records, name, func(w Writer) Writer { return w })
}

// BucketRecords is like the function BucketRecords, for the records of the state.
func (s *State) BucketRecords(name string) []Destination {
	return bucketRecords(s.destinations, name, s.Complete)
}

func bucketRecords(records []*Destination, name string, complete func(Writer) Writer) (found []Destination) {
	prefix := []byte(name + "/")
	for _, d := range records {
		copied := slices.ContainsFunc(d.Writers, func(w Writer) bool { return bytes.HasPrefix(w.Source.Path, prefix) })
		if name == "" || !copied && !bytes.HasPrefix(d.At.Path, prefix) {
			continue
		}
		record := Destination{At: d.At}
		for _, w := range d.Writers {
			w = complete(w)
			entry := Writer{Source: w.Source, Aliases: w.Aliases, Protected: w.Protected, Bucket: w.Bucket}
			record.Writers = append(record.Writers, entry)
		}
		found = append(found, record)
	}
	return found
}

// WithBucketRecords returns a copy of a job that has Job.BucketRecords.
func (s *State) WithBucketRecords(job *Job) *Job {
	job = clone(job)
	job.BucketRecords = s.BucketRecords(job.destinationBucket())
	return job
}

// keepBucket stores Writer.Bucket in the entry of a job that is about to leave. It replaces the entries
// that only describe the same bucket for the same source.
func (s *State) keepBucket(job *Job) {
	if s.level < 4 || !job.writes() || job.Bucket.shared() == nil {
		return
	}
	kept, at := job.Bucket.shared(), &job.Ends.Destination
	var writers []Writer
	for _, w := range s.destinations.writersAt(at) {
		if w.Restricts() || w.Bucket == nil || !w.Source.Is(&job.Ends.Source) {
			writers = append(writers, w)
			continue
		}
		for _, v := range w.Bucket.Settings {
			if !slices.ContainsFunc(kept.Settings, func(own BucketSetting) bool { return own.Name == v.Name }) {
				kept.Settings = append(kept.Settings, v)
			}
		}
	}
	s.destinations = s.destinations.with(at, writers)
	s.updateWriter(job, func(w *Writer) { w.Bucket = kept })
	s.forgetOldestBucket()
}

// forgetOldestBucket makes room for an entry that only describes a bucket or has sightings. Such entries
// have a limit of their own, so that they never keep a job from being removed.
func (s *State) forgetOldestBucket() {
	var oldest *Destination
	n, index := 0, 0
	for _, d := range s.destinations {
		for i := range d.Writers {
			if w := &d.Writers[i]; !w.Restricts() {
				n++
				if oldest == nil || w.Left < oldest.Writers[index].Left {
					oldest, index = d, i
				}
			}
		}
	}
	if n >= MaxFormerWriters {
		s.destinations = s.destinations.with(&oldest.At, slices.Delete(slices.Clone(oldest.Writers), index, index+1))
	}
}
