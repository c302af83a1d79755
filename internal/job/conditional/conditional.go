// Package conditional finds out whether an S3-compatible server enforces conditional writes.
//
// Applications such as Delta Lake and OpenTofu keep concurrent writers apart with If-None-Match and
// If-Match. Some servers accept these headers and overwrite the object anyway, which only a write shows.
package conditional

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	content   = "Written by Brigade to test conditional writes. It is safe to delete this object.\n"
	wrongETag = "00000000000000000000000000000000"

	// timeout limits the writes of a probe and, separately, the removal of its object.
	timeout = 15 * time.Second
	// maxVersions exceeds the number of versions that the writes of a probe and their retries create.
	maxVersions = 100
)

// MayBeLost reports whether only a probe can show that destination has the conditions of source.
func MayBeLost(source, destination store.Source) bool {
	has, software := source.Abilities(), store.SoftwareOf(source)
	switch {
	case !has.Conditional && !has.ConditionalCreate:
		return false
	case software != "" && software == store.SoftwareOf(destination):
		return false
	}
	return store.MayIgnoreHeaders(destination)
}

// Probe tests one bucket with a temporary object.
type Probe struct {
	Source store.Capabilities // only the conditions that the source has are tested
	Store  store.Destination
	Retry  survey.Retry
	// Nonce determines the object's key, so that an attempt removes what a killed one has left.
	Nonce string
}

// Run returns the findings. It writes nothing unless it can expect to remove the object for good. The
// error is set only if the object may remain.
func (p Probe) Run(ctx context.Context) (fsm.Conditions, error) {
	unknown := fsm.Conditions{Create: fsm.FactUnknown, Replace: fsm.FactUnknown}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	bucket := survey.NewBucket(p.Store, p.Retry)
	retention, err := bucket.Setting(ctx, fsm.SettingRetention)
	if err != nil || retention.IsSet() {
		return unknown, nil //nolint:nilerr // A lock might keep the object.
	}
	versioning, err := bucket.Setting(ctx, fsm.SettingVersioning)
	if err != nil || !p.mayRemove(ctx, versioning.IsSet()) {
		return unknown, nil //nolint:nilerr // The object might remain.
	}
	found := unknown
	if p.put(ctx, store.Condition{}) == nil {
		found = fsm.Conditions{Create: p.test(ctx, store.Condition{Absent: true})}
		if p.Source.Conditional {
			found.Replace = p.test(ctx, store.Condition{ETag: wrongETag})
		}
	}
	cleanup, stop := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer stop()
	if err := p.remove(cleanup, versioning.IsSet()); err != nil {
		return found, fmt.Errorf("the test object %s may remain: %w", p.key(), err)
	}
	return found, nil
}

// key has the form of a temporary file, which jobs ignore.
func (p Probe) key() string {
	return store.ProbePrefix(p.Nonce, "conditions") + "0.0" + store.TempSuffix
}

func (p Probe) put(ctx context.Context, c store.Condition) error {
	return p.Retry(ctx, func() error {
		body := store.Body{Bytes: []byte(content), Size: int64(len(content))}
		_, err := p.Store.Put(ctx, p.key(), body, store.PutOptions{Condition: c})
		return err
	})
}

// test overwrites the object on a condition that is false.
func (p Probe) test(ctx context.Context, c store.Condition) fsm.Fact {
	switch err := p.put(ctx, c); {
	case err == nil:
		return fsm.FactUnsupported
	case store.ClassOf(err) != store.Precondition:
		return fsm.FactUnknown
	case store.StatusOf(err) == 0: // The server rejects the header, so the client has checked it.
		return fsm.FactUnsupported
	}
	return fsm.FactSet
}

// mayRemove tries the requests of remove before the object exists.
func (p Probe) mayRemove(ctx context.Context, versioned bool) bool {
	if p.remove(ctx, versioned) != nil {
		return false
	}
	return !versioned || p.removeVersion(ctx, "null") == nil
}

// remove deletes the object. In a bucket with versions it deletes each of them, which adds no marker.
func (p Probe) remove(ctx context.Context, versioned bool) error {
	if !versioned {
		return p.Retry(ctx, func() error { return p.Store.Delete(ctx, p.key()) })
	}
	lister, ok := p.Store.(store.VersionSource)
	if !ok {
		return errors.ErrUnsupported
	}
	var entries []store.Version
	err := p.Retry(ctx, func() error {
		page, err := lister.ListVersions(ctx, store.VersionQuery{Prefix: p.key(), Max: maxVersions})
		entries = page.Entries
		return err
	})
	for i := range entries {
		if entries[i].Key == p.key() {
			err = errors.Join(err, p.removeVersion(ctx, entries[i].ID))
		}
	}
	return err
}

func (p Probe) removeVersion(ctx context.Context, id string) error {
	remover, ok := p.Store.(store.VersionRemover)
	if !ok {
		return errors.ErrUnsupported
	}
	return p.Retry(ctx, func() error { return remover.RemoveVersion(ctx, p.key(), id) })
}
