package history

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// Engine copies and compares single versions for a Replay.
type Engine interface {
	// Copy writes the source version v through to, and fills in the evidence in r.
	Copy(ctx context.Context, v *store.Version, to store.VersionWriter, r *record.Record) error
	// Compare returns the name of the check that showed two versions to be equal, or else a
	// description of their difference. If strict is set, only checksums or content count.
	Compare(ctx context.Context, src, dst *store.Version, strict bool) (by, difference string, err error)
	// CompareMetadata describes the differences in the metadata that the job copies, or returns "".
	CompareMetadata(ctx context.Context, src, dst *store.Version) (difference string, err error)
	// SourceError marks an error as coming from the source. It returns nil if err is nil.
	SourceError(err error) error
}

// Difference is the error for a destination history that differs from the source's.
type Difference struct {
	Missing bool // the destination only lacks the newest entries, which a copy would add
	Reason  string
	remedy  string
}

// Remedy returns the way to resolve the difference, or "" if there is none other than another pass.
func (d *Difference) Remedy() string { return d.remedy }

// Error returns the reason.
func (d *Difference) Error() string { return d.Reason }

const differsPrefix = "the history differs at the destination: "

func differs(format string, args ...any) error {
	return &Difference{Reason: differsPrefix + fmt.Sprintf(format, args...)}
}

// Replay copies or compares the history of one key. Call Align, then Append if anything is pending,
// then Finish, and in any case Close.
type Replay struct {
	Stores *Stores
	Engine Engine
	// Requests is the task's client. Its source and destination must be of type *Keys.
	Requests request.Client
	Verify   bool          // the job only compares
	Skew     time.Duration // the destination's clock minus the source's
	// Offered is the time, by the source's clock, up to which an earlier pass has offered the key's
	// entries to the destination. It is zero if no pass has.
	Offered time.Time
	// Seen is when that pass ended, by the source's clock, or zero.
	Seen time.Time
	// Protects, if not nil, reports whether another client's entry from the given time, by the
	// destination's clock, must stay current.
	Protects func(time.Time) bool
	// Refresh, if not nil, is called by Finish for each version that the destination already had, and
	// before its lock is set. src and dst hold what the listings showed of the version and its copy.
	Refresh func(ctx context.Context, entry *record.Record, src, dst *store.Listed) error
	// Show holds the properties that listings are asked for; see store.VersionQuery.Show.
	Show store.Features
	// InRange is set if the task works on a range of keys, whose replays can share listings.
	InRange bool
	// ReleasesHolds allows the replay to release a legal hold that the source's version does not have.
	// With Protects, Finish returns ErrHoldProtected instead.
	ReleasesHolds bool
	// Switch is nil unless the job goes back to the source that a switch has replaced.
	Switch Switch
	// Revives allows such a job to copy a current version that was removed at the destination.
	Revives bool
	// Origins, if not nil, shows which surplus versions were erased at the source.
	Origins Origins

	key      string
	src, dst *versions.History
	log      *Log // the entries so far
	tail     tail
	stale    []string // the IDs of the surplus markers after the first copy; see RemoveStale
	// mismatch describes a destination entry that is in the way of the pending ones, or may be a damaged
	// copy. It is "" if there is none.
	mismatch string
	written  *record.Record // the entry of the latest write; nil if there was none
	// staleHeaders is set if only an Auditor has rejected the destination's current version.
	staleHeaders bool
	// replacesFolder is set if Append writes over a folder marker, which may keep its old tags.
	replacesFolder bool
	// withholdsMarkers is set if the pending delete markers would hide only versions that are withheld.
	withholdsMarkers bool
	// originals holds the hashes of the destination's IDs when the alignment began. It is nil until needed.
	originals map[uint64]bool
}

// Pending describes the newest entries of the source, which must be appended at the destination.
type Pending struct {
	Versions, Markers int64
	Bytes             int64
	// Optional is set if some servers do not store the entries: they are delete markers that hide no
	// version, or belong to a folder marker that the destination has in its current state.
	Optional bool
	// Stale is set if the destination has delete markers that RemoveStale would remove.
	Stale bool
}

// Any reports whether there is an entry to write.
func (p Pending) Any() bool { return p.Versions+p.Markers > 0 }

// String describes the entries as the reason for a difference.
func (p Pending) String() string {
	return fmt.Sprintf("not at the destination: %d of the versions and %d of the delete markers", p.Versions, p.Markers)
}

// Align compares the histories that the objects src and dst represent; dst may be nil.
func (r *Replay) Align(ctx context.Context, src, dst *store.Object) (Pending, error) {
	r.key = src.Key
	if err := r.loadSource(ctx, src); err != nil {
		return Pending{}, r.Engine.SourceError(err)
	}
	r.dst = r.destinationKeys().cached(dst)
	// The task's listing is enough to show that nothing is missing, but it may be too old to decide
	// on a write.
	if r.dst != nil && r.dst.Len >= r.src.Len {
		pending, err := r.align(ctx)
		if err != nil || !pending.Any() {
			return pending, err
		}
	}
	if err := r.relistDestination(ctx, dst); err != nil {
		return Pending{}, err
	}
	return r.align(ctx)
}

func (r *Replay) destinationKeys() *Keys { return r.Requests.Destination().Raw.(*Keys) }

// relistDestination is like listDestination, but accepts a recent listing that agrees with the task's own.
func (r *Replay) relistDestination(ctx context.Context, listed *store.Object) error {
	r.dst = r.listShared(ctx, time.Now().Add(-maxSharedAge), r.src.Len)
	if r.dst != nil && listed == nil && r.dst.Len == 0 {
		return nil
	}
	if r.dst != nil && listed != nil {
		if now, err := ObjectOf(ctx, r.dst); err == nil && now.ETag == listed.ETag {
			return nil
		}
	}
	return r.listDestination(ctx)
}

func (r *Replay) destinationOptions(entries int64) versions.Options {
	return versions.Options{Page: int(entries), Show: r.Show, Call: versions.Through(r.Requests.Destination())}
}

// Preview is like Align, but sends no request to the destination if dst is nil. It must not be
// followed by Append.
func (r *Replay) Preview(ctx context.Context, src, dst *store.Object) (Pending, error) {
	if dst != nil {
		return r.Align(ctx, src, dst)
	}
	r.key = src.Key
	if err := r.loadSource(ctx, src); err != nil {
		return Pending{}, r.Engine.SourceError(err)
	}
	return Pending{Versions: r.src.Len - r.src.Markers, Markers: r.src.Markers, Bytes: r.src.Bytes}, nil
}

// Versions returns the number of versions at the source, after Align or Preview has succeeded.
func (r *Replay) Versions() int64 { return r.src.Len - r.src.Markers }

func (r *Replay) loadSource(ctx context.Context, listed *store.Object) error {
	r.src = r.Requests.Source().Raw.(*Keys).cached(listed)
	if r.src != nil {
		return nil
	}
	return r.readSource(ctx)
}

// readSource reads the source's history again.
func (r *Replay) readSource(ctx context.Context) (err error) {
	opts := versions.Options{Show: r.Show, Call: versions.Through(r.Requests.Source())}
	r.src, err = versions.Read(ctx, r.Stores.Source, r.key, opts)
	if err != nil {
		return err
	}
	if r.src.Err == nil && r.src.Len == 0 {
		return errNoVersions(r.key)
	}
	return r.src.Err
}

// listDestination reads the destination's history again.
func (r *Replay) listDestination(ctx context.Context) (err error) {
	// A full page would also return every key that has this one as its prefix.
	const spare = 32
	r.dst, err = versions.Read(ctx, r.Stores.Destination, r.key, r.destinationOptions(r.src.Len+spare))
	if err != nil {
		return err
	}
	return r.dst.Err
}

// step must precede the work on each entry. It keeps a long history from looking like a stalled
// task, and returns an error if the task was asked to stop.
func (r *Replay) step(ctx context.Context) error {
	limit.ReportProgress(r.Requests.Lease(), 1)
	select {
	case <-r.Requests.Lease().Stopping():
		return limit.ErrStopped
	default:
		return r.Requests.CheckLease(ctx)
	}
}

// Result describes a history that the destination has completely.
type Result struct {
	record.History
	VersionsCopied, MarkersCopied, BytesCopied int64
	LocksSet                                   int64 // versions whose lock was changed

	// Source and Destination represent the two histories, as in a listing of Keys.
	Source, Destination store.Object
	// SourceChecked names a check of the versions that were read, and SentChecked one of all versions
	// at the destination. Each is "" if any of those versions had no such check.
	SourceChecked, SentChecked string
	ETagMismatch               bool     // a copied version does not match the source's multipart ETag
	TimesDiffer                bool     // a version has another upload time than its source
	Lost                       []string // the distinct losses of the versions
	Entries                    *Log     // must be drained or discarded
}

// Finish copies or compares the locks, and returns the result.
func (r *Replay) Finish(ctx context.Context) (*Result, error) {
	res := &Result{History: record.History{Deleted: r.src.Latest.Marker}, SentChecked: bySize}
	err := r.eachEntry(ctx, func(entry *record.Record, src, dst *store.Listed) error {
		existed := entry.Entry.State == record.EntryPresent || r.replacesFolder && isPaired(entry.Entry)
		if r.Refresh != nil && existed && !entry.Entry.Marker {
			if err := r.step(ctx); err != nil {
				return err
			}
			if err := r.Refresh(ctx, entry, src, dst); err != nil {
				return err
			}
		}
		if r.Stores.Locks && isPaired(entry.Entry) && !entry.Entry.Marker {
			changed, err := r.syncLock(ctx, entry, src, dst)
			if err != nil {
				return err
			}
			if changed {
				res.LocksSet++
			}
		}
		res.count(entry)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if res.Surplus > 0 {
		if err := r.explainSurplus(ctx); err != nil {
			return nil, err
		}
	}
	if r.written != nil { // The destination may list no entry for it; see realign.
		res.Written = max(res.Written, 1)
	}
	res.Source, err = ObjectOf(ctx, r.src)
	if err != nil {
		return nil, r.Engine.SourceError(err)
	}
	res.Destination, err = ObjectOf(ctx, r.dst)
	if err != nil {
		return nil, err
	}
	res.Entries, r.log = r.log, nil
	return res, nil
}

// eachEntry calls edit for each logged entry. For a pair of versions, it adds what the listings showed.
func (r *Replay) eachEntry(ctx context.Context, edit func(entry *record.Record, src, dst *store.Listed) error) error {
	if r.Show == 0 {
		return r.log.update(ctx, func(entry *record.Record) error { return edit(entry, nil, nil) })
	}
	src, dst := newCursor(ctx, r.src), newCursor(ctx, r.dst)
	defer src.close()
	defer dst.close()
	return r.log.update(ctx, func(entry *record.Record) error {
		if e := entry.Entry; isPaired(e) && !e.Marker {
			return edit(entry, src.seek(e.SourceID), dst.seek(e.DestinationID))
		}
		return edit(entry, nil, nil)
	})
}

// Close releases the replay's temporary file, unless Finish has passed it on.
func (r *Replay) Close() { r.log.Discard() }

// bySize is the name of the check for entries without content.
const bySize = "size"

func isPaired(e *record.Entry) bool {
	return e.State == record.EntryCopied || e.State == record.EntryPresent
}

func (res *Result) count(r *record.Record) {
	e := r.Entry
	copied := e.State == record.EntryCopied
	if copied {
		res.Written++
	}
	switch {
	case e.State == record.EntrySurplus:
		res.Surplus++
	case e.State == record.EntryOmitted:
		res.Omitted++
	case e.State == record.EntryWithheld:
		res.Withheld++
	case e.Marker:
		res.Markers++
		if copied {
			res.MarkersCopied++
		}
	default:
		res.countVersion(r, copied)
	}
}

func (res *Result) countVersion(r *record.Record, copied bool) {
	res.Versions++
	appendedAgain := res.Surplus > 0 && isRestamped(r.Entry)
	if hasOtherTime(r.Entry) || appendedAgain {
		res.TimesDiffer = true
	}
	if r.Entry.Lock != nil {
		res.Locked++
	}
	if r.Size > 0 && res.SentChecked != "" {
		res.SentChecked = r.Sent
	}
	if copied {
		if res.BytesCopied == 0 || r.Size > 0 && res.SourceChecked != "" {
			res.SourceChecked = r.Source
		}
		res.ETagMismatch = res.ETagMismatch || record.CodeETagMismatch.In(r.Reason)
		res.VersionsCopied++
		res.BytesCopied += r.Size
	}
	res.Lost = record.MergeLosses(res.Lost, r.Lost)
}

// newEntry returns the record that maps src to dst, one of which may be nil.
func newEntry(state record.EntryState, src, dst *store.Version) *record.Record {
	v := cmp.Or(src, dst)
	e := &record.Entry{State: state, Marker: v.Marker}
	r := &record.Record{Outcome: record.Version, Size: v.Size, Entry: e}
	if src != nil {
		r.Version, e.SourceID, e.SourceTime = src.ETag, src.ID, record.ValidTime(src.ModTime)
	}
	if dst != nil {
		r.ETag, e.DestinationID, e.DestinationTime = dst.ETag, dst.ID, record.ValidTime(dst.ModTime)
	}
	return r
}

// describe names an entry in a message.
func describe(v *store.Version) string {
	if v.Marker {
		return fmt.Sprintf("delete marker %.100q", v.ID)
	}
	return fmt.Sprintf("version %.100q", v.ID)
}
