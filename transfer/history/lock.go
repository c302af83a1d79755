package history

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ByTime is the result of an Engine.Compare that relied on a recorded time, and so proves nothing
// about the content.
const ByTime = ""

// LockLosses holds the kinds of losses that a replay with locks checks again.
var LockLosses = append(
	(store.FeatureRetention | store.FeatureLegalHold | store.FeatureEventHold).Names(), StricterLock)

// StricterLock is the kind of loss of a copy whose lock is stricter than that of its source.
const StricterLock = "lock"

// syncLock gives the copy of a version the lock of its source or, in a verify job, compares the two.
// It never shortens a retention, and releases a hold only with ReleasesHolds. It reports whether it
// changed the lock.
func (r *Replay) syncLock(ctx context.Context, entry *record.Record, src, dst *store.Listed) (changed bool, err error) {
	if err := r.step(ctx); err != nil {
		return false, err
	}
	e := entry.Entry
	want, have, err := r.readLocks(ctx, e, src, dst)
	changed = err == nil && !r.Verify && !covers(have, want)
	if changed {
		r.watchContentType(ctx, entry, dst, func() { have, err = r.raiseLock(ctx, entry, have, want) })
	}
	surplusHold := have.LegalHold && !want.LegalHold
	if err == nil && r.ReleasesHolds && surplusHold {
		if r.Protects != nil {
			return false, ErrHoldProtected
		}
		changed = true
		r.watchContentType(ctx, entry, dst, func() { have, err = r.releaseHold(ctx, e) })
	}
	if err != nil {
		return false, err
	}
	want, have = active(want), active(have) // a retention may have ended in the meantime
	if !covers(have, want) || r.Verify && !covers(want, have) {
		return false, &Difference{Reason: fmt.Sprintf("the lock of version %.100q differs: %s at the source, %s at the destination",
			e.SourceID, lockText(want), lockText(have))}
	}
	if !covers(want, have) {
		loss := store.Loss{What: StricterLock, Reason: "the copy has a stricter lock than its source, and Brigade never weakens one"}
		entry.Lost = append(entry.Lost, record.LossLines([]store.Loss{loss})...)
	}
	if want.EventHold && !have.EventHold {
		loss := store.Loss{What: store.FeatureEventHold.Names()[0], Reason: "Brigade does not copy it"}
		entry.Lost = record.MergeLosses(entry.Lost, record.LossLines([]store.Loss{loss}))
	}
	if have != (store.VersionLock{}) {
		e.Lock = (*record.Lock)(&have)
	}
	return changed, nil
}

// readLocks returns the locks of a version and of its copy. The listings may be minutes old, so if they
// show that an existing copy differs, both locks are read again.
func (r *Replay) readLocks(ctx context.Context, e *record.Entry, src, dst *store.Listed) (want, have store.VersionLock, err error) {
	want, wantListed := listedLock(src)
	have, haveListed := listedLock(dst)
	if !wantListed {
		want, err = readLock(ctx, r.Requests.Source(), r.Stores.Source, r.key, e.SourceID)
		if err != nil {
			return want, have, r.Engine.SourceError(err)
		}
	}
	if !haveListed {
		have, err = r.readCopyLock(ctx, e)
	}
	mayBeOutdated := (wantListed || haveListed) && e.State == record.EntryPresent
	equal := covers(have, want) && covers(want, have)
	if err == nil && mayBeOutdated && !equal {
		return r.readLocks(ctx, e, nil, nil)
	}
	return want, have, err
}

// listedLock returns the lock that a listing showed, and false if it showed none.
func listedLock(l *store.Listed) (store.VersionLock, bool) {
	if !l.Shows(store.FeatureRetention) {
		return store.VersionLock{}, false
	}
	return active(l.Lock), true
}

// watchContentType calls change, and records a loss if the copy's content type differs afterwards.
// SeaweedFS 4.18 resets it whenever a lock changes. MinIO, which lists locks, does not.
func (r *Replay) watchContentType(ctx context.Context, entry *record.Record, dst *store.Listed, change func()) {
	before := ""
	if !dst.Shows(store.FeatureRetention) {
		before = r.contentType(ctx, entry.Entry)
	}
	change()
	if before == "" {
		return
	}
	if after := r.contentType(ctx, entry.Entry); after != "" && after != before {
		loss := store.Loss{What: "header", Name: "Content-Type", Reason: "the destination reset it when the lock was changed"}
		entry.Lost = record.MergeLosses(entry.Lost, record.LossLines([]store.Loss{loss}))
	}
}

// contentType returns the content type of a copy. It returns "" if that cannot be read, or if the
// destination is known to keep its headers.
func (r *Replay) contentType(ctx context.Context, e *record.Entry) string {
	if !store.MayIgnoreHeaders(r.Stores.Destination) {
		return ""
	}
	copied := r.Stores.Destination.AtVersion(r.key, e.DestinationID)
	o, err := r.Requests.WithStores(r.Stores.Source.AtVersion(r.key, e.SourceID), copied).Destination().Stat(ctx, r.key)
	if err != nil || o.Meta == nil {
		return ""
	}
	return o.Meta.ContentType
}

// raiseLock sets the parts of want that have lacks, and reads the lock back.
func (r *Replay) raiseLock(ctx context.Context, entry *record.Record, have, want store.VersionLock) (store.VersionLock, error) {
	if err := r.prove(ctx, entry); err != nil {
		return have, err
	}
	locker, id := r.Stores.Destination.(store.VersionLocker), entry.Entry.DestinationID
	set := func(call func(context.Context) error) error {
		return AwaitVersion(ctx, r.Requests, entry.Entry.DestinationTime, isNotFound, func() error {
			return r.Requests.Retry(ctx, func() error { return r.Requests.Destination().Call(ctx, request.OpPut, call) })
		})
	}
	if want.LegalHold && !have.LegalHold {
		if err := set(func(ctx context.Context) error { return locker.SetLegalHold(ctx, r.key, id, true) }); err != nil {
			return have, err
		}
	}
	if !retains(have, want) {
		err := set(func(ctx context.Context) error { return locker.SetRetention(ctx, r.key, id, want.Mode, want.Until) })
		if err != nil {
			// Some servers refuse to set a retention twice, as a retry after a lost response does.
			now, readErr := r.readCopyLock(ctx, entry.Entry)
			switch {
			case readErr != nil:
				return have, err
			case retains(now, active(want)):
			case store.IsRejected(err) && now.Mode != "" && now.Mode != want.Mode:
				return have, &Difference{Reason: fmt.Sprintf("the destination refuses to change the retention of version %.100q "+
					"from %s to %s; Brigade never bypasses a lock, so change it by hand", id, now.Mode, want.Mode)}
			default:
				return have, err
			}
		}
	}
	return r.readCopyLock(ctx, entry.Entry)
}

// releaseHold releases the legal hold of the copy of a version, and reads the lock back.
func (r *Replay) releaseHold(ctx context.Context, e *record.Entry) (store.VersionLock, error) {
	err := r.Requests.Retry(ctx, func() error {
		return r.Requests.Destination().Call(ctx, request.OpPut, func(ctx context.Context) error {
			return r.Stores.Destination.(store.VersionLocker).SetLegalHold(ctx, r.key, e.DestinationID, false)
		})
	})
	if err != nil {
		return store.VersionLock{}, err
	}
	return r.readCopyLock(ctx, e)
}

// readCopyLock returns the lock that the copy of a version has now.
func (r *Replay) readCopyLock(ctx context.Context, e *record.Entry) (lock store.VersionLock, err error) {
	err = AwaitVersion(ctx, r.Requests, e.DestinationTime, isNotFound, func() (err error) {
		lock, err = readLock(ctx, r.Requests.Destination(), r.Stores.Destination, r.key, e.DestinationID)
		return err
	})
	return lock, err
}

func isNotFound(err error) bool { return store.ClassOf(err) == store.NotFound }

// prove verifies the content of a copy, unless a checksum already has. A lock may be irreversible.
func (r *Replay) prove(ctx context.Context, entry *record.Record) error {
	if entry.Sent != ByTime {
		return nil
	}
	object := store.Object{Key: r.key, Size: entry.Size}
	src := &store.Version{Object: object, ID: entry.Entry.SourceID}
	dst := &store.Version{Object: object, ID: entry.Entry.DestinationID}
	by, difference, err := r.Engine.Compare(ctx, src, dst, true)
	if err == nil && difference != "" {
		return differs("its %s was not locked, because the %s", describe(dst), difference)
	}
	entry.Sent = by
	return err
}

// readLock returns the lock that a version of s has now. The requests pass through the layers of via.
func readLock(ctx context.Context, via request.Store, s store.VersionSource, key, id string) (lock store.VersionLock, err error) {
	err = via.Client().RetryRead(ctx, func() error {
		return via.Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
			lock, err = s.(store.VersionLocker).ReadLock(ctx, key, id)
			return err
		})
	})
	if isNotFound(err) && id == store.NullVersion && isDirectory(key) {
		return store.VersionLock{}, nil // versitygw lists a directory as a version, but keeps none to lock
	}
	return active(lock), err
}

// active returns l without its retention if that has ended.
func active(l store.VersionLock) store.VersionLock {
	if !l.Until.After(time.Now()) {
		return store.VersionLock{LegalHold: l.LegalHold, EventHold: l.EventHold}
	}
	return l
}

// covers reports whether lock a is at least as strict as b.
func covers(a, b store.VersionLock) bool { return retains(a, b) && (a.LegalHold || !b.LegalHold) }

// retains reports whether the retention of a is at least as strict as that of b. Some servers store
// the date only to the second.
func retains(a, b store.VersionLock) bool {
	if b.Mode == "" {
		return true
	}
	strictEnough := a.Mode == b.Mode || a.Mode == store.LockCompliance
	return strictEnough && b.Until.Sub(a.Until) < time.Second
}

func lockText(l store.VersionLock) string {
	var parts []string
	if l.Mode != "" {
		parts = append(parts, l.Mode+" until "+l.Until.Format(time.RFC3339))
	}
	if l.LegalHold {
		parts = append(parts, "a legal hold")
	}
	if parts == nil {
		return "none"
	}
	return strings.Join(parts, " and ")
}

// CheckLock returns a *Difference if a version of s no longer has the lock in its record. The
// requests pass through the layers of via.
func CheckLock(ctx context.Context, via request.Store, s store.VersionSource, r *record.Record) error {
	if r.Entry.Lock == nil {
		return nil
	}
	if _, ok := s.(store.VersionLocker); !ok {
		return unsupported(s, "locks", "S3")
	}
	have, err := readLock(ctx, via, s, r.RawKey(), r.Entry.DestinationID)
	if want := active(store.VersionLock(*r.Entry.Lock)); err == nil && !covers(have, want) {
		return &Difference{Reason: fmt.Sprintf("the lock is %s, but the record has %s", lockText(have), lockText(want))}
	}
	return err
}
