package store

import (
	"context"
	"iter"
)

// Features is a set of properties of a source that Brigade detects but does not copy. Nodes send
// it to each other as a number, so the values must not change.
type Features uint8

// The features. On a bucket, each means that its objects may have that property.
const (
	FeatureVersions  Features = 1 << iota // the store keeps older versions
	FeatureRetention                      // the object is locked until a future date
	FeatureLegalHold                      // the object is locked until the hold is released
	FeatureRedirect                       // a website endpoint redirects requests for the object
	FeatureHardLink                       // the file has more than one name
	FeatureXattrs                         // the file has extended attributes
)

// featureNames holds the names that reports use, in the order of the bits.
var featureNames = [...]string{"older versions", "retention", "legal hold", "website redirect", "hard link", "xattrs"}

// All yields each feature in the set with its name.
func (f Features) All() iter.Seq2[Features, string] {
	return func(yield func(Features, string) bool) {
		for i, name := range featureNames {
			if f&(1<<i) != 0 && !yield(1<<i, name) {
				return
			}
		}
	}
}

// Names returns the names of the features in the set, or nil if it is empty.
func (f Features) Names() (names []string) {
	for _, name := range f.All() {
		names = append(names, name)
	}
	return names
}

// If returns f if present is true, and the empty set otherwise.
func (f Features) If(present bool) Features {
	if present {
		return f
	}
	return 0
}

// BucketInspector is a Source whose bucket can have Features.
type BucketInspector interface {
	// BucketFeatures reads the bucket's configuration with a few requests. A setting that cannot
	// be read is treated as absent. If versioningHidden is true, the caller can still learn of
	// FeatureVersions from Stat.
	BucketFeatures(ctx context.Context) (found Features, versioningHidden bool)
}
