package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// listingTries is the number of listings that must lack a write before it counts as not made. The
// server may still be processing the request, and listings may lag behind writes.
const listingTries = 4

// TakeoverDelay is how long the new owner of a task waits before it lists the destination, so that
// the writes that the previous owner had in flight can finish.
const TakeoverDelay = 5 * time.Second

// unwrittenError is the failure of a write that is known to have left no entry, and may be repeated.
type unwrittenError struct{ error }

func (e unwrittenError) Unwrap() error { return e.error }

// Append writes the pending entries in order, and confirms the whole history in a new listing. A
// verify job gets a *Difference instead, unless the entries are optional.
func (r *Replay) Append(ctx context.Context, pending Pending) error {
	switch {
	case r.Verify && !pending.Optional && r.mismatch != "":
		return differs("%s", r.mismatch)
	case r.Verify && !pending.Optional:
		return &Difference{Missing: true, Reason: pending.String()}
	}
	if r.Verify || pending.Optional && !r.triesOptional() {
		return r.omitPending(ctx)
	}
	if err := r.checkWritable(ctx); err != nil {
		return err
	}
	stamper, err := r.stamper(ctx)
	if err != nil {
		return err
	}
	r.replacesFolder = r.isFlatFolder() && r.tail.visible
	err = r.takePending(ctx, func(v *store.Version) error {
		var stamp store.VersionStamp
		if stamper != nil {
			stamp = r.tail.stamp(v, stamper)
		}
		return r.write(ctx, v, stamp)
	})
	if err != nil {
		return err
	}
	return r.confirm(ctx)
}

// triesOptional reports whether entries that the destination may ignore are sent to it.
func (r *Replay) triesOptional() bool {
	switch {
	case versions.Written(&r.src.Latest).Before(r.Offered): // It has ignored them in an earlier pass.
		return false
	case r.Protects != nil: // They could hide an application's write.
		return false
	}
	return r.Stores.DestinationState.Enabled
}

func (r *Replay) omitPending(ctx context.Context) error {
	return r.takePending(ctx, func(v *store.Version) error { return r.add(newEntry(record.EntryOmitted, v, nil)) })
}

// EachPending calls visit for each pending entry, oldest first.
func (r *Replay) EachPending(ctx context.Context, visit func(*store.Version) error) error {
	return r.eachUnlogged(ctx, visit, func(*store.Version) error { return nil })
}

// eachUnlogged calls pending or withheld for each source entry that is not yet in the log, oldest first.
func (r *Replay) eachUnlogged(ctx context.Context, pending, withheld func(*store.Version) error) error {
	skip := r.tail.paired
	for v, err := range r.src.Oldest(ctx) {
		if err != nil {
			return r.Engine.SourceError(err)
		}
		if skip > 0 {
			skip--
			continue
		}
		withholds, err := r.withholds(ctx, &v)
		if err != nil {
			return err
		}
		visit := pending
		if withholds {
			visit = withheld
		}
		if err := visit(&v); err != nil {
			return err
		}
	}
	return nil
}

// checkWritable returns an error if a write could replace a version, or add to a history that the
// listing does not show.
func (r *Replay) checkWritable(ctx context.Context) error {
	if !r.Stores.DestinationState.Enabled {
		return errUnversioned()
	}
	if r.Stores.Unversioned(r.key) {
		return misconfigured("the destination's versioning excludes this key, so each version would overwrite the previous one",
			"remove the excluded prefix from the bucket's versioning")
	}
	if r.dst.Len > 0 || isDirectory(r.key) || !r.mayBeHidden() { // versions.Read has looked for a folder marker.
		return nil
	}
	current := r.Requests.Destination()
	current.Raw = r.Stores.Destination
	_, err := current.Stat(ctx, r.key)
	if err == nil {
		return differs("the object exists, but no version is listed for its key%s", listing.UnlistedHint(r.key))
	}
	if store.ClassOf(err) == store.NotFound {
		return nil
	}
	return err
}

// stamper returns the destination if it keeps version IDs and times, and nil otherwise.
func (r *Replay) stamper(ctx context.Context) (store.VersionStamper, error) {
	stamper, ok := r.Stores.Destination.(store.VersionStamper)
	if !ok {
		return nil, nil
	}
	r.Stores.probing.Lock() // the store caches the result, so only the first key sends a request
	defer r.Stores.probing.Unlock()
	err := r.Requests.Retry(ctx, func() (err error) {
		ok, err = stamper.CanStamp(r.Requests.WithHooks(ctx))
		return err
	})
	if !ok {
		return nil, err
	}
	return stamper, err
}

// write adds one entry to the destination and to the log.
func (r *Replay) write(ctx context.Context, v *store.Version, stamp store.VersionStamp) error {
	writeOnce := r.writeVersion
	if v.Marker {
		writeOnce = r.writeMarker
	}
	for attempt := 1; ; attempt++ {
		if err := r.step(ctx); err != nil {
			return err
		}
		if err := r.CheckUnwritten(ctx); err != nil {
			return err
		}
		entry := newEntry(record.EntryCopied, v, nil)
		entry.Entry.DestinationTime = stamp.Time
		err := writeOnce(ctx, v, stamp, entry)
		unversioned := entry.Entry.DestinationID == store.NullVersion && stamp.ID != store.NullVersion
		if err == nil && unversioned && !r.mayOverwrite() {
			return errUnversioned() // versioning was suspended during the pass
		}
		if err == nil {
			if isPaired(entry.Entry) {
				r.written = entry
			}
			return r.add(entry)
		}
		if !errors.As(err, new(unwrittenError)) || !r.Requests.MayRepeat(attempt) {
			return fmt.Errorf("%w (%s)", err, describe(v))
		}
		r.Requests.CountRetry(err)
	}
}

func (r *Replay) writeVersion(ctx context.Context, v *store.Version, stamp store.VersionStamp, entry *record.Record) error {
	writer := r.Stores.Destination.NewVersion(r.key, stamp)
	failure := r.Engine.Copy(ctx, v, writer, entry)
	id, uncertain := writer.Written()
	entry.Entry.DestinationID = id
	switch {
	case failure == nil, request.IsAborted(failure):
		return failure
	case uncertain:
		return r.findWrite(ctx, v, entry, failure)
	case id != "":
		return r.recheckWrite(ctx, v, writer, entry)
	}
	return failure
}

// recheckWrite handles a version that was written but not verified. It keeps the version if its
// content is correct, and deletes it otherwise. No other version is ever deleted.
func (r *Replay) recheckWrite(ctx context.Context, v *store.Version, writer store.VersionWriter, entry *record.Record) error {
	written := &store.Version{Object: store.Object{Key: r.key, Size: v.Size}, ID: entry.Entry.DestinationID}
	by, difference, err := r.Engine.Compare(ctx, v, written, true)
	if err != nil || difference == "" {
		entry.Sent, entry.ETag = by, ""
		return err
	}
	own := r.Requests.Destination()
	own.Raw = writer
	if err := own.Delete(ctx, r.key); err != nil {
		return fmt.Errorf("delete the corrupt %s: %w", describe(written), err)
	}
	err = fmt.Errorf("the copy was corrupt and has been removed: %s", difference)
	return unwrittenError{&store.Error{Op: "verify", Key: r.key, Class: store.Mismatch, Err: err}}
}

func (r *Replay) writeMarker(ctx context.Context, v *store.Version, stamp store.VersionStamp, entry *record.Record) error {
	var id string
	var uncertain error
	err := r.Requests.Retry(ctx, func() error {
		if uncertain != nil {
			return nil // Retry has waited for the server, but the request must not be repeated
		}
		return r.Requests.Destination().Call(ctx, request.OpDelete, func(ctx context.Context) (err error) {
			id, err = r.Stores.Destination.PutMarker(ctx, r.key, stamp)
			if err != nil && !store.IsRejected(err) {
				uncertain = err
			}
			return err
		})
	})
	switch {
	case err != nil:
		return err
	case uncertain != nil:
		return r.findWrite(ctx, v, entry, uncertain)
	case r.trustsMarkerResponse(id):
		entry.Entry.DestinationID = id
		return nil
	}
	// The response does not show whether the server has added a marker.
	if r.tail.mayOmitMarker() {
		if err := r.listDestination(ctx); err != nil {
			return err
		}
		if r.dst.Len == r.tail.stored {
			*entry = *newEntry(record.EntryOmitted, v, nil)
			return nil
		}
	} else if err := r.awaitLength(ctx, r.tail.stored+1); err != nil {
		return err
	}
	return r.adoptLatest(ctx, v, entry)
}

// trustsMarkerResponse reports whether a deletion that returned id needs no listing to show its effect.
func (r *Replay) trustsMarkerResponse(id string) bool {
	if r.tail.visible && r.isFlatFolder() { // The server may remove the folder without adding a marker.
		return true
	}
	return id != "" && !r.tail.mayOmitMarker()
}

// findWrite finds out whether a write that ended with failure has added an entry after all.
func (r *Replay) findWrite(ctx context.Context, v *store.Version, entry *record.Record, failure error) error {
	if err := r.awaitLength(ctx, r.tail.stored+1); err != nil {
		return err
	}
	if r.dst.Len == r.tail.stored {
		return unwrittenError{&store.Error{Op: "copy", Key: r.key, Class: store.Transient, Err: errors.New(failure.Error())}}
	}
	return r.adoptLatest(ctx, v, entry)
}

// adoptLatest accepts the destination's newest entry as the copy of v, if it is the only new one.
func (r *Replay) adoptLatest(ctx context.Context, v *store.Version, entry *record.Record) error {
	latest := &r.dst.Latest
	if r.dst.Len != r.tail.stored+1 {
		return r.wrongLength(r.tail.stored + 1)
	}
	equal := latest.Marker == v.Marker
	if equal && !v.Marker {
		by, difference, err := r.Engine.Compare(ctx, v, latest, true)
		if err != nil {
			return err
		}
		entry.Sent, equal = by, difference == ""
	}
	if !equal {
		return differs("its new %s is not the entry that was sent", describe(latest))
	}
	entry.ETag, entry.Entry.DestinationID = latest.ETag, latest.ID
	return nil
}

// awaitLength lists the destination until it has at least n entries, at most listingTries times.
func (r *Replay) awaitLength(ctx context.Context, n int64) error {
	for try := 1; ; try++ {
		err := r.listDestination(ctx)
		if err != nil || r.dst.Len >= n || try == listingTries {
			return err
		}
		if err := r.Requests.Pause(ctx, time.Duration(try)*listing.LagPause); err != nil {
			return request.Canceled(err)
		}
	}
}

func (r *Replay) wrongLength(want int64) error {
	cause := "the server did not keep every write"
	if r.dst.Len > want {
		cause = "a delayed request or another client has also written the key"
	}
	return differs("it has %d entries after the copy instead of %d; %s", r.dst.Len, want, cause)
}

// confirm checks that the destination lists exactly the logged entries, and records their times. A
// lease cannot stop a request that a previous owner has already sent, so this is also how a late
// write is found.
func (r *Replay) confirm(ctx context.Context) error {
	if r.mayOverwrite() && (r.tail.hasNull || r.isFlatFolder()) {
		return r.realign(ctx)
	}
	if h := r.listShared(ctx, time.Now(), r.tail.stored); h != nil && h.Len == r.tail.stored {
		r.dst = h
	} else if err := r.awaitLength(ctx, r.tail.stored); err != nil {
		return err
	}
	if r.dst.Len != r.tail.stored {
		return r.wrongLength(r.tail.stored)
	}
	dst := newCursor(ctx, r.dst)
	defer dst.close()
	return r.log.update(ctx, func(entry *record.Record) error {
		e, d := entry.Entry, dst.entry
		switch {
		case !isStored(e):
			return nil
		case d == nil:
			return dst.err
		case d.ID != e.DestinationID || d.Marker != e.Marker:
			return differs("it lists %s where %.100q was expected", describe(d), e.DestinationID)
		case isAltered(r.key, entry, d):
			return differs("its %s is listed with another size or ETag than was written", describe(d))
		}
		entry.ETag, entry.Listed, e.DestinationTime = d.ETag, true, record.ValidTime(d.ModTime)
		dst.next()
		return nil
	})
}

// isAltered reports whether a version is listed with other content than was written.
func isAltered(key string, written *record.Record, listed *store.Version) bool {
	hasStableETag := written.ETag != "" && !isDirectory(key)
	return listed.Size != written.Size || hasStableETag && listed.ETag != written.ETag
}
