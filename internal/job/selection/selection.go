package selection

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxRegion is the length in bytes above which a listed region is ignored.
const maxRegion = 64

// Region returns the region of a listed bucket in a form that the replicated state can store.
func Region(b store.Bucket) string {
	if len(b.Region) > maxRegion {
		return ""
	}
	return strings.ToValidUTF8(b.Region, "")
}

// Select returns the selected buckets and their destinations in order of their names, and warnings
// about the entries of spec that had no effect. sameServer is set if the destination is the server
// that listed the buckets. The targets of buckets.rename are then never selected, because they are
// the job's own output.
func Select(listed []store.Bucket, spec fsm.BucketsSpec, sameServer bool) (pairs []fsm.BucketPair, warnings []string, err error) {
	if len(listed) == 0 {
		return nil, nil, errors.New("there are no buckets, or the credentials may not see any")
	}
	listed = slices.SortedStableFunc(slices.Values(listed), func(a, b store.Bucket) int { return strings.Compare(a.Name, b.Name) })
	listed = slices.CompactFunc(listed, func(a, b store.Bucket) bool { return a.Name == b.Name })
	var output map[string]bool
	if sameServer {
		if output, err = renameTargets(spec); err != nil {
			return nil, nil, err
		}
	}
	for _, b := range listed {
		if !spec.Selects(b.Name) || output[b.Name] {
			continue
		}
		pairs = append(pairs, fsm.BucketPair{Source: b.Name, Destination: spec.Target(b.Name), Region: Region(b)})
	}
	switch {
	case len(pairs) == 0:
		return nil, nil, fmt.Errorf("buckets.include and buckets.exclude select none of the %d buckets", len(listed))
	case len(pairs) > fsm.MaxBuckets:
		return nil, nil, fmt.Errorf("%d buckets are selected, but the limit is %d; divide them among several jobs with buckets.include",
			len(pairs), fsm.MaxBuckets)
	}
	if err := check(pairs, sameServer); err != nil {
		return nil, nil, err
	}
	return pairs, unmatched(listed, pairs, spec), nil
}

// renameTargets returns the new names in buckets.rename. It fails if one of them is renamed too,
// because on one server the job would then read a bucket that it writes.
func renameTargets(spec fsm.BucketsSpec) (map[string]bool, error) {
	targets := map[string]bool{}
	for _, entry := range spec.Rename {
		_, target, _ := strings.Cut(entry, "=")
		targets[target] = true
	}
	for _, entry := range spec.Rename {
		if source, _, _ := strings.Cut(entry, "="); targets[source] {
			return nil, fmt.Errorf("bucket %q is both a source and a destination on the same server; change buckets.rename", source)
		}
	}
	return targets, nil
}

func check(pairs []fsm.BucketPair, sameServer bool) error {
	sources := make(map[string]string, len(pairs)) // by destination
	for _, p := range pairs {
		other, taken := sources[p.Destination]
		switch {
		case !fsm.ValidBucketName(p.Source):
			return fmt.Errorf("the bucket name %.80q cannot be used in a URL; leave it out with buckets.exclude", p.Source)
		case !fsm.ValidBucketName(p.Destination):
			return fmt.Errorf("the bucket name %.80q cannot be used in a URL; change buckets.rename", p.Destination)
		case taken:
			return fmt.Errorf("buckets %q and %q would both be copied to %q; change buckets.rename, or exclude one of them",
				other, p.Source, p.Destination)
		case sameServer && p.Source == p.Destination:
			return fmt.Errorf("bucket %q would be copied onto itself, because the destination is the same server; "+
				"add it to buckets.rename or buckets.exclude", p.Source)
		}
		sources[p.Destination] = p.Source
	}
	return nil
}

// unmatched describes the patterns that match no listed bucket, and the renames that apply to no
// selected one.
func unmatched(listed []store.Bucket, pairs []fsm.BucketPair, spec fsm.BucketsSpec) (warnings []string) {
	for _, key := range []struct {
		name     string
		patterns []string
	}{{"include", spec.Include}, {"exclude", spec.Exclude}} {
		for _, pattern := range key.patterns {
			only := fsm.BucketsSpec{Include: []string{pattern}}
			if !slices.ContainsFunc(listed, func(b store.Bucket) bool { return only.Selects(b.Name) }) {
				warnings = append(warnings, fmt.Sprintf("buckets.%s: %.80q matches no bucket", key.name, pattern))
			}
		}
	}
	for _, entry := range spec.Rename {
		source, _, _ := strings.Cut(entry, "=")
		_, found := slices.BinarySearchFunc(pairs, source, func(p fsm.BucketPair, name string) int { return strings.Compare(p.Source, name) })
		if !found {
			warnings = append(warnings, fmt.Sprintf("buckets.rename: no selected bucket is named %.80q", source))
		}
	}
	if shown := fsm.MaxBucketWarnings - 1; len(warnings) > shown+1 {
		warnings = append(warnings[:shown], fmt.Sprintf("%d more entries of buckets match no bucket", len(warnings)-shown))
	}
	return warnings
}
