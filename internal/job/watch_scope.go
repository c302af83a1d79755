package job

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// EventScope returns the buckets and the prefix whose events concern a job. It needs no credentials.
// The scope of a local directory contains no events.
func EventScope(stores store.Registry, j *fsm.Job) (change.Scope, error) {
	spec, err := DecodeSpec(j)
	if err != nil {
		return change.Scope{}, err
	}
	var sides Sides
	sides.Source, err = StoredSide(j, store.RoleSource, &spec.Source)
	if err == nil && spec.Destination != nil {
		sides.Destination, err = StoredSide(j, store.RoleDestination, spec.Destination)
	}
	if err != nil {
		return change.Scope{}, err
	}
	return passScope(stores, sides, j, &spec), nil
}

// eventScope leaves out the keys that the job's patterns exclude. Writes to them may continue during
// a cutover, and must not keep it from draining.
func eventScope(stores store.Registry, sides Sides, spec *fsm.Spec) change.Scope {
	scope := bucketScope(stores, sides, spec.Buckets)
	scope.Ignores = ignoredKeys(spec, true)
	return scope
}

// passScope is like eventScope, but reads the patterns as the current pass of j does.
func passScope(stores store.Registry, sides Sides, j *fsm.Job, spec *fsm.Spec) change.Scope {
	scope := eventScope(stores, sides, spec)
	if !j.ExcludesContents {
		scope.Ignores = ignoredKeys(spec, false)
	}
	return scope
}

// ignoredKeys returns the value of change.Scope.Ignores, which may be nil.
func ignoredKeys(spec *fsm.Spec, excludesContents bool) func(key string) bool {
	patterns, err := filterOf(spec)
	if err != nil || spec.Delete.Excluded { // A job whose patterns are invalid reports that when it is opened.
		return nil
	}
	if !excludesContents {
		patterns.ExcludeOnlyNames()
	}
	return func(key string) bool { return !strings.HasSuffix(key, "/") && patterns.SkipsKey(key) }
}

func bucketScope(stores store.Registry, sides Sides, buckets fsm.BucketsSpec) change.Scope {
	at := sides.Source.At
	if at.Bucket != "" {
		return change.Scope{Bucket: at.Bucket, Prefix: wire.Folder(at.Path)}
	}
	if !buckets.All {
		return change.Scope{Paths: at.Scheme == "file" && at.Options.Get("names") != "escape"}
	}
	var output []string // the job's own destinations, which selection.Select also leaves out
	if sides.sameServer(stores) {
		for _, entry := range buckets.Rename {
			_, target, _ := strings.Cut(entry, "=")
			output = append(output, target)
		}
	}
	return change.Scope{Selects: func(name string) bool {
		return fsm.ValidBucketName(name) && buckets.Selects(name) && !slices.Contains(output, name)
	}}
}
