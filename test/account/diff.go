package account

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Options selects what Diff compares besides the names of buckets and keys, the order of versions
// and delete markers, and each version's content, content type and metadata.
type Options struct {
	IDs      bool // version IDs and times
	Tags     bool // tags of versions
	Locks    bool
	Headers  bool // headers, redirects and encryption of versions
	Settings []string
}

// The values of Difference.Field other than the names of settings.
const (
	FieldBucket      = "bucket"  // the bucket exists on one side only
	FieldHistory     = "history" // the sequences of contents and delete markers differ
	FieldID          = "id"
	FieldTime        = "time"
	FieldContentType = "content type"
	FieldMetadata    = "metadata"
	FieldTags        = "object tags"
	FieldLock        = "lock"
	FieldHeaders     = "headers"
	FieldRedirect    = "redirect"
	FieldEncryption  = "object encryption"
)

// Difference is one way in which a destination differs from its source.
type Difference struct {
	Bucket, Key         string // Key is "" for a difference in the bucket itself
	Version             string // the ID at the source, if the difference is in one version
	Field               string
	Source, Destination string // the two values; "" means absent
}

// String describes the difference in one line.
func (d Difference) String() string {
	place := strings.TrimSpace(d.Bucket + "/" + d.Key + " " + d.Version)
	return fmt.Sprintf("%s: %s is %q, want %q", place, d.Field, d.Destination, d.Source)
}

// Summary returns the number of differences and the first ten, for a test's failure message.
func Summary(differences []Difference) string {
	text := fmt.Sprintf("%d differences", len(differences))
	for _, d := range differences[:min(len(differences), 10)] {
		text += "\n\t" + d.String()
	}
	return text
}

// Diff lists the differences between two servers, ordered by bucket and key.
func Diff(source, destination State, o Options) (differences []Difference) {
	for _, name := range sortedUnion(source, destination) {
		differences = append(differences, DiffBucket(name, source[name], destination[name], o)...)
	}
	return differences
}

// DiffBucket lists the differences between two buckets. One of them may be nil.
func DiffBucket(name string, source, destination *Bucket, o Options) (differences []Difference) {
	switch {
	case source == nil:
		return []Difference{{Bucket: name, Field: FieldBucket, Destination: "present"}}
	case destination == nil:
		return []Difference{{Bucket: name, Field: FieldBucket, Source: "present"}}
	}
	for _, setting := range o.Settings {
		if want, got := source.Settings[setting], destination.Settings[setting]; got != want {
			differences = append(differences, Difference{Bucket: name, Field: setting, Source: want, Destination: got})
		}
	}
	for _, key := range sortedUnion(source.Keys, destination.Keys) {
		differences = append(differences, DiffHistory(name, key, source.Keys[key], destination.Keys[key], o)...)
	}
	return differences
}

// DiffHistory lists the differences between two histories of a key. Metadata that Brigade adds at
// the destination is not a difference.
func DiffHistory(bucket, key string, source, destination []Version, o Options) (differences []Difference) {
	if !slices.EqualFunc(source, destination, func(a, b Version) bool { return a.Marker == b.Marker && a.SHA256 == b.SHA256 }) {
		return []Difference{{bucket, key, "", FieldHistory, fmt.Sprint(source), fmt.Sprint(destination)}}
	}
	for i, want := range source {
		got := destination[i]
		compare := func(selected bool, field string, want, got any) {
			d := Difference{bucket, key, source[i].ID, field, fmt.Sprint(want), fmt.Sprint(got)}
			if selected && d.Source != d.Destination {
				differences = append(differences, d)
			}
		}
		metadata := maps.Clone(got.Metadata)
		maps.DeleteFunc(metadata, func(name, _ string) bool {
			return want.Metadata[name] == "" && (name == "mtime" || strings.HasPrefix(name, "brigade"))
		})
		compare(o.IDs, FieldID, want.ID, got.ID)
		compare(o.IDs, FieldTime, want.Modified.Format(time.RFC3339Nano), got.Modified.Format(time.RFC3339Nano))
		compare(true, FieldContentType, want.ContentType, got.ContentType)
		compare(true, FieldMetadata, want.Metadata, metadata)
		compare(o.Tags, FieldTags, want.Tags, got.Tags)
		compare(o.Locks, FieldLock, want.Lock, got.Lock)
		compare(o.Headers, FieldHeaders, want.Headers, got.Headers)
		compare(o.Headers, FieldRedirect, want.Redirect, got.Redirect)
		compare(o.Headers, FieldEncryption, want.Encryption, got.Encryption)
	}
	return differences
}

func sortedUnion[V any](a, b map[string]V) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(names)
	return slices.Compact(names)
}
