package fsm

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// rawObject is a JSON object whose values are not decoded. Specs are edited in this form, so that
// the result does not depend on the fields that this version knows.
type rawObject map[string]json.RawMessage

// objectOf decodes a JSON object. It returns an empty one for any other value.
func objectOf(text []byte) rawObject {
	var o rawObject
	if json.Unmarshal(text, &o) != nil || o == nil {
		return rawObject{}
	}
	return o
}

// marshal encodes a string or a rawObject, which cannot fail.
func marshal[T string | rawObject](v T) json.RawMessage {
	text, _ := json.Marshal(v)
	return text
}

func sameSelection(a, b BucketsSpec) bool {
	return slices.Equal(a.Include, b.Include) && slices.Equal(a.Exclude, b.Exclude) && slices.Equal(a.Rename, b.Rename)
}

// specTemplate derives the specs of children from the spec of their parent.
type specTemplate struct {
	fields, source, destination rawObject
	allowEmpty                  []string // see BucketsSpec.AllowEmpty
}

func newSpecTemplate(parent []byte) specTemplate {
	fields := objectOf(parent)
	buckets := objectOf(fields["buckets"])
	var allowEmpty []string
	_ = json.Unmarshal(buckets["allow_empty"], &allowEmpty) // Most specs lack the key.
	for _, key := range []string{"all", "include", "exclude", "rename", "allow_empty"} {
		delete(buckets, key)
	}
	fields["buckets"] = marshal(buckets)
	return specTemplate{fields, objectOf(fields["source"]), objectOf(fields["destination"]), allowEmpty}
}

// child returns the spec of the child with the given ID and buckets.
func (t specTemplate) child(id string, pair BucketPair) json.RawMessage {
	fields := maps.Clone(t.fields)
	fields["id"], fields["source"] = marshal(id), sideWithBucket(t.source, pair.Source)
	if len(t.destination) > 0 {
		fields["destination"] = sideWithBucket(t.destination, pair.Destination)
	}
	if slices.Contains(t.allowEmpty, pair.Source) {
		deletes := objectOf(fields["delete"])
		deletes["allow_empty"] = json.RawMessage("true")
		fields["delete"] = marshal(deletes)
	}
	return marshal(fields)
}

func sideWithBucket(side rawObject, bucket string) json.RawMessage {
	var url string
	_ = json.Unmarshal(side["url"], &url) // Opening the child reports an invalid URL.
	side = maps.Clone(side)
	side["url"] = marshal(Side{URL: url, Subdirs: side["subdirs"] != nil}.InBucket(bucket).URL)
	delete(side, "subdirs")
	return marshal(side)
}

// InBucket returns the side of a child, given that of its parent.
func (s Side) InBucket(bucket string) Side {
	if !s.Subdirs {
		s.URL = strings.Replace(s.URL, "://", "://"+bucket+"/", 1)
		return s
	}
	path, _, _ := strings.Cut(s.URL, "?")
	s.URL, s.Subdirs = strings.TrimSuffix(path, "/")+"/"+bucket+s.URL[len(path):], false
	return s
}

// withoutSecrets returns a spec without its sealed values. Only running children hold a copy of
// their parent's secrets, so the cost of an edit or a key rotation does not grow with the number of
// buckets.
func withoutSecrets(spec []byte) json.RawMessage {
	fields := objectOf(spec)
	for _, name := range []string{"source", "destination"} {
		if side := objectOf(fields[name]); len(side) > 0 {
			delete(side, "sealed")
			delete(side, "remote_sealed")
			fields[name] = marshal(side)
		}
	}
	return marshal(fields)
}

// WithSecrets returns a copy of a child with its parent's current spec and limits, so that
// its stores can be opened even if it is not running. It returns any other job unchanged.
func (s *State) WithSecrets(job *Job) *Job {
	parent := s.jobs[job.Parent]
	if parent == nil || job.IsFollower() {
		return job
	}
	job = clone(job)
	job.Spec, job.Limits = newSpecTemplate(parent.Spec).child(job.ID, job.Child.Bucket), childLimits(parent, job.Child)
	return job
}

// childLimits returns the limits of a child. Its parent decides when it runs and is retried. child is
// nil for the follower of a job without children.
func childLimits(parent *Job, child *Child) JobLimits {
	limits := parent.Limits
	limits.Schedule, limits.StopAfter, limits.Delete = Schedule{}, StopAfter{}, limits.Delete.After(DeleteLimits{})
	if child != nil && limits.Delete.Apply && parent.allowsEmptyBucket(child.Bucket.Source) {
		limits.Delete.AllowEmpty = true
	}
	return limits
}

// allowsEmptyBucket reports whether buckets.allow_empty names a source bucket.
func (j *Job) allowsEmptyBucket(name string) bool {
	if !bytes.Contains(j.Spec, []byte(`"allow_empty"`)) { // Most specs need not be decoded.
		return false
	}
	return slices.Contains(bucketsOf(j.Spec).AllowEmpty, name)
}
