package history

import (
	"context"
	"iter"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// maxReplaced is the maximum number of replaced null versions that a destination may hold for a key.
const maxReplaced = 10000

// cursor reads a history from its oldest entry.
type cursor struct {
	entry *store.Version // the current entry; nil at the end and after an error
	err   error
	pull  func() (store.Version, error, bool)
	close func()
}

func newCursor(ctx context.Context, h *versions.History) *cursor {
	c := new(cursor)
	c.pull, c.close = iter.Pull2(h.Oldest(ctx))
	c.next()
	return c
}

func (c *cursor) next() {
	v, err, ok := c.pull()
	c.entry, c.err = nil, err
	if ok && err == nil {
		c.entry = &v
	}
}

// aligner pairs the entries of two histories. The destination's must be the start of the source's,
// with three exceptions:
//
//   - It may begin with entries that have since expired at the source.
//   - It may have null versions that the source has since replaced.
//   - It may lack delete markers that hide no version.
type aligner struct {
	*Replay
	first   *store.Version // the source's oldest version; nil if it has only markers
	leading int64          // the number of markers before first
	null    *store.Version // the source's null entry; nil if it has none, or once it is paired

	replaced map[string]bool // the IDs of the entries that are taken to be replaced null versions
	// unexplained is the difference to report if it turns out that no null version was replaced.
	unexplained error
	// equal holds the IDs of the latest pair of equal versions, and equalBy the check that showed it.
	equal   [2]string
	equalBy string
	// stale is the difference that the destination's stale markers make, or nil if it has none.
	stale *Difference
}

// align starts a new log with the entries that need no write, and returns the rest.
func (r *Replay) align(ctx context.Context) (Pending, error) {
	r.log.Discard()
	r.log, r.tail = newLog(), tail{}
	a := &aligner{Replay: r, replaced: map[string]bool{}}
	expired, err := a.countExpired(ctx)
	if err != nil {
		return Pending{}, err
	}
	src, dst := newCursor(ctx, r.src), newCursor(ctx, r.dst)
	defer src.close()
	defer dst.close()
	for ; expired > 0 && dst.entry != nil; expired-- {
		if err := r.add(newEntry(record.EntrySurplus, nil, dst.entry)); err != nil {
			return Pending{}, err
		}
		dst.next()
	}
	for dst.entry != nil && src.err == nil {
		if err := a.pair(ctx, src, dst); err != nil {
			return Pending{}, err
		}
	}
	if dst.err != nil {
		return Pending{}, dst.err
	}
	pending, err := a.countPending(src)
	if err == nil && a.stale != nil {
		return Pending{}, a.stale
	}
	return pending, err
}

// countExpired returns the number of destination entries that precede the copy of the source's
// oldest entry. Without a common ID, the oldest equal version counts as that copy, so a duplicate is
// never mistaken for an expired version.
func (a *aligner) countExpired(ctx context.Context) (int64, error) {
	if a.dst.Len == 0 {
		return 0, nil
	}
	if err := a.inspectSource(ctx); err != nil {
		return 0, a.Engine.SourceError(err)
	}
	at, markers, err := a.findFirst(ctx)
	markers = min(markers, a.leading)
	if at == a.dst.Len && markers == 0 {
		return 0, err // the histories have nothing in common
	}
	return at - markers, err
}

// findFirst calls find with the strongest test that any version passes.
func (a *aligner) findFirst(ctx context.Context) (at, markers int64, err error) {
	candidates := 0
	sameID := func(d *store.Version) (bool, error) {
		if d.ETag == a.first.ETag {
			candidates++
		}
		return d.ID == a.first.ID && d.ID != store.NullVersion, nil
	}
	sameContent := func(d *store.Version) (bool, error) {
		difference, err := a.compare(ctx, a.first, d)
		return difference == "", err
	}
	sameMetadata := func(d *store.Version) (bool, error) {
		if same, err := sameContent(d); !same || err != nil {
			return false, err
		}
		difference, err := a.Engine.CompareMetadata(ctx, a.first, d)
		return difference == "", err
	}
	at, markers, err = a.find(ctx, sameID)
	if err == nil && at == a.dst.Len && candidates > 1 {
		at, markers, err = a.find(ctx, sameMetadata)
	}
	if err == nil && at == a.dst.Len {
		return a.find(ctx, sameContent)
	}
	return at, markers, err
}

func (a *aligner) inspectSource(ctx context.Context) error {
	for v, err := range a.src.Oldest(ctx) {
		if err != nil {
			return err
		}
		if v.ID == store.NullVersion {
			a.null = &v
		}
		if a.first == nil && v.Marker {
			a.leading++
		} else if a.first == nil {
			a.first = &v
		}
	}
	return nil
}

// find returns the index of the first destination version that is a copy of a.first, or the length
// of the history if there is none. It also returns the number of markers directly before that index.
func (a *aligner) find(ctx context.Context, isCopy func(*store.Version) (bool, error)) (at, markers int64, err error) {
	for d, err := range a.dst.Oldest(ctx) {
		found := false
		if err == nil && !d.Marker && a.first != nil {
			found, err = isCopy(&d)
		}
		if found || err != nil {
			return at, markers, err
		}
		at++
		markers++
		if !d.Marker {
			markers = 0
		}
	}
	return at, markers, nil
}

// pair logs the next entry, and advances one or both cursors.
func (a *aligner) pair(ctx context.Context, src, dst *cursor) error {
	s, d := src.entry, dst.entry
	if s == nil && a.skipStale(dst) {
		return nil
	}
	if s == nil {
		return differs("its %s is not at the source; it is a duplicate, was written by another client, "+
			"or was deleted at the source", describe(d))
	}
	difference, err := a.compare(ctx, s, d)
	if err != nil {
		return err
	}
	if difference == "" {
		entry := newEntry(record.EntryPresent, s, d)
		if !s.Marker {
			entry.Sent = a.equalBy
		}
		if s.ID == store.NullVersion {
			a.null = nil
		}
		src.next()
		dst.next()
		return a.add(entry)
	}
	// A marker that is the source's last entry, or newer than d, comes after d instead of being omitted.
	follows := a.wasReplaced(d) && (s.Latest || a.lead(d, s) > 0)
	if s.Marker && a.tail.mayOmitMarker() && !follows {
		src.next()
		return a.add(newEntry(record.EntryOmitted, s, nil))
	}
	if !a.wasReplaced(d) && a.skipStale(dst) {
		return nil
	}
	if a.unexplained == nil || a.null == nil {
		a.unexplained = differs("it has %s where the source has %s (%s)", describe(d), describe(s), difference)
	}
	if !a.wasReplaced(d) || len(a.replaced) == maxReplaced {
		return a.unexplained
	}
	a.replaced[d.ID] = true
	dst.next()
	return a.add(newEntry(record.EntrySurplus, nil, d))
}

// countPending counts the source's remaining entries.
func (a *aligner) countPending(src *cursor) (p Pending, err error) {
	// A null version can be replaced only while versioning is off. Otherwise an entry counts as
	// replaced only if it is itself a null version, or if its successor has been copied too.
	onlyNull := len(a.replaced) == 1 && a.replaced[store.NullVersion] && a.tail.paired > 0
	if a.unexplained != nil && a.null != nil && !a.Stores.replacesNull(a.key) && !onlyNull {
		return p, a.unexplained
	}
	for ; src.entry != nil; src.next() {
		s := src.entry
		if s.ID != store.NullVersion && a.replaced[s.ID] {
			return p, a.unexplained
		}
		p.Bytes += s.Size
		if s.Marker {
			p.Markers++
		} else {
			p.Versions++
		}
	}
	p.Optional = p.Versions == 0 && a.tail.mayOmitMarker()
	return p, a.Engine.SourceError(src.err)
}
