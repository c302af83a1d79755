package change

import (
	"slices"
	"strings"
)

// Scope is the part of a server that a job copies. The zero value contains nothing.
type Scope struct {
	Bucket string // the source bucket; "" if the job copies all buckets or a directory
	Prefix string // "" or ending in "/"
	// Selects reports whether a job over all buckets copies a bucket. It is nil for other jobs.
	Selects func(bucket string) bool
	// Ignores reports whether changes to a key, relative to Prefix, do not concern the job. It may be nil.
	Ignores func(key string) bool
	// Paths is set if the source is a directory whose keys are plain paths.
	Paths bool
}

// GapUnusable is the reason for the gap that an unusable event or key opens.
const GapUnusable = "an event or key was malformed, and may have been a change"

// CanHold reports whether the source can have an object with a key, which is relative to Prefix.
func (s Scope) CanHold(key string) bool {
	if key == "" || len(key) > MaxKey {
		return false
	}
	return !s.Paths || !slices.ContainsFunc(strings.Split(strings.TrimSuffix(key, "/"), "/"), func(name string) bool {
		return name == "" || name == "." || name == ".." || strings.Contains(name, "\x00")
	})
}

// Gap returns GapUnusable if Changes drops a record that may have been a change for the job, and ""
// otherwise.
func (s Scope) Gap(m Message) string {
	oversized := func(key string) bool { return len(strings.TrimPrefix(key, s.Prefix)) > MaxKey }
	lost := func(r Event) bool { return s.HasBucket(r.Bucket) && slices.ContainsFunc(r.Keys, oversized) }
	if m.Malformed > 0 || slices.ContainsFunc(m.Records, lost) {
		return GapUnusable
	}
	return ""
}

// HasBucket reports whether the job copies from a bucket.
func (s Scope) HasBucket(name string) bool {
	if s.Selects != nil {
		return s.Selects(name)
	}
	return name != "" && name == s.Bucket
}

// Changes returns the changes that a message means for the job, and the number of its records that
// are malformed, oversized or meant for another bucket. Keys outside the prefix are not counted,
// because a correctly configured bucket sends them. There may be more than MaxBatch changes.
func (s Scope) Changes(m Message) (changes []Change, dropped int64) {
	dropped = m.Malformed
	for _, r := range m.Records {
		if !s.HasBucket(r.Bucket) {
			dropped++
			continue
		}
		bucket := ""
		if s.Selects != nil {
			bucket = r.Bucket
		}
		if r.Kind == BucketCreated && bucket != "" {
			changes = append(changes, Change{Bucket: bucket})
		}
		for _, full := range r.Keys {
			key, inside := strings.CutPrefix(full, s.Prefix)
			switch {
			case len(key) > MaxKey:
				dropped++
			case inside && key != "" && (s.Ignores == nil || !s.Ignores(key)):
				changes = append(changes, Change{Bucket: bucket, Key: key, NewestOnly: r.NewestOnly})
			}
		}
	}
	return changes, dropped
}
