package job

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sideNeeds describes what a job needs from one of its stores. With the zero value, a store must be
// listable unless it is a source that names one object.
type sideNeeds struct {
	noListing bool   // the job works even if the store denies listing
	noReading bool   // the command works even if the store denies reading objects
	deletes   bool   // the job deletes objects that the source's listing lacks
	advice    string // how to do without listing; "" if there is no way
	at        int64  // the time at which the job reads the store, in Unix nanoseconds; 0 means now
	deleted   bool   // the location may name a deleted object, whose history the job reads
	moved     bool   // the location names one object, which the job may have moved already
	mayCreate bool   // buckets.create is off, and would create the bucket
	features  bool   // the job reports the features of the bucket that it leaves behind
}

// For returns a copy of s that can be opened with only the permissions that the given job needs.
func (s Sides) For(spec fsm.Spec) Sides {
	source := *s.Source
	source.needs = sideNeeds{deletes: spec.Delete.Mode != "", at: spec.At}
	source.needs.deleted = spec.Versions == fsm.VersionsAll && source.At.Path != "" && !strings.HasSuffix(source.At.Path, "/")
	source.needs.noListing = spec.Filter.KeysFrom != "" && !source.needs.deletes
	if acceptsKeyList(&spec) {
		source.needs.advice = "without that permission, name a single object, or list the keys with --files-from (job key filter.keys_from)"
	}
	s.Source = &source
	if s.Destination == nil || spec.Type != fsm.TypeCopy {
		return s
	}
	destination := *s.Destination
	destination.needs.mayCreate = !spec.Buckets.Create
	switch {
	case spec.Move.Enabled:
		destination.needs.advice = "a move cannot prove its copies without that permission"
	case spec.Delete.Mode != "" || spec.Update || spec.BackupDir != "":
		destination.needs.advice = "a job that deletes, keeps newer objects or makes backups cannot do without that permission"
	case spec.Compare == "always":
		destination.needs.noListing = true
	case spec.Versions == fsm.VersionsAll:
		destination.needs.advice = "a job that copies all versions cannot do without that permission"
	case spec.Migration.Check:
		destination.needs.advice = "a migration cannot check its copies without that permission"
	default:
		destination.needs.advice = "if the credentials may only write, use --set compare=always, which overwrites existing objects"
	}
	s.Destination = &destination
	return s
}

// WithoutReading returns a copy of s whose source can be opened without the permission to read objects.
func (s Sides) WithoutReading() Sides {
	source := *s.Source
	source.needs.noReading = true
	s.Source = &source
	return s
}

// forJob is like For, for a job in the state.
func (s Sides) forJob(j *fsm.Job, spec fsm.Spec) Sides {
	if j.Child != nil { // The user can edit only the parent.
		spec.Buckets.All = true
	}
	return s.Sorted(j.Unordered).For(spec)
}

// acceptsKeyList reports whether a key list could replace the listing of a job's source.
func acceptsKeyList(spec *fsm.Spec) bool {
	switch {
	case spec.Type == fsm.TypeList, spec.Delete.Mode != "", spec.Versions == fsm.VersionsAll:
		return false
	case spec.Buckets.All, spec.Watch.Enabled(), len(spec.Filter.ExcludeIfPresent) > 0:
		return false
	}
	return true
}

// ForCleanup returns a copy of s that can be opened without permission to list, for aborting uploads.
func (s *Side) ForCleanup() *Side {
	side := *s
	side.needs.noListing = true
	return &side
}

// WriteOnly reports whether the store denied listing, and was opened for a job that can do without.
func (o *OpenedSide) WriteOnly() bool { return o != nil && o.unlisted }

// excuseDenied returns nil if err, which comes from checking the store, only shows that it denies
// a listing that the job does not need. Otherwise it returns err, with advice if there is any.
func (o *OpenedSide) excuseDenied(err error, needs sideNeeds) error {
	switch {
	case !store.IsDenied(err):
		return err
	case needs.noListing || o.single != nil && !needs.deletes:
		o.unlisted = true
		return nil
	}
	return withAdvice(err, needs.advice)
}

// tryDirectory handles the error err from looking for an object at a path without a trailing slash.
// A policy for the prefix "photos/" denies the key "photos", so if the directory has objects, the
// path is taken to mean the directory. A job that deletes does not guess, because the denial may be
// temporary, and the object would then be missing from its source.
func (o *OpenedSide) tryDirectory(ctx context.Context, err error, needs sideNeeds) error {
	if !store.IsDenied(err) || needs.noListing { // the keys of a list are in a directory
		return ignoreDenied(err)
	}
	var page []store.Object
	listErr := o.retry(ctx, func() (err error) {
		l := o.Reader().List(store.ListOptions{Page: 1})
		page, err = l.Next(ctx)
		return errors.Join(ignoreEOF(err), l.Close())
	})
	if listErr == nil && len(page) > 0 && !needs.deletes {
		return nil
	}
	return withAdvice(err, `if the URL names a directory, end it with "/"`)
}

// statOnce stats an object. A command that reads no objects may find it in a listing instead.
func (o *OpenedSide) statOnce(ctx context.Context, key string, needs sideNeeds) (store.Object, error) {
	if needs.noReading {
		return listing.StatOnce(ctx, request.Plain(o.Reader()).Source(), key)
	}
	return o.Reader().Stat(ctx, key)
}

func ignoreDenied(err error) error {
	if store.IsDenied(err) {
		return nil
	}
	return err
}

// adviceError is a store's error with advice on how to change the job.
type adviceError struct {
	err    error
	advice string
}

// withAdvice adds advice to err, unless the store has given no reason on which advice could rest.
func withAdvice(err error, advice string) error {
	if advice == "" || store.IsUnexplained(err) {
		return err
	}
	return &adviceError{err, advice}
}

// Error returns the store's message followed by the advice.
func (e *adviceError) Error() string { return fmt.Sprintf("%v; %s", e.err, e.advice) }

// Unwrap returns the store's error.
func (e *adviceError) Unwrap() error { return e.err }
