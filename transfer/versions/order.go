package versions

import (
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxProbe is the largest page that is requested to find which of two entries comes first. It
// allows for a server that repeats the marker's entry and the null version.
const maxProbe = 4

func isNull(v store.Version) bool { return v.ID == store.NullVersion }

// latestTime returns the latest time at which an entry may have been written. A time without a
// fraction may have been truncated to the second.
func latestTime(v *store.Version) time.Time {
	if v.ModTime.Nanosecond() == 0 {
		return v.ModTime.Add(time.Second - 1)
	}
	return v.ModTime
}

// isLater reports whether the times prove that a was written after b.
func isLater(a, b *store.Version) bool { return a.ModTime.After(latestTime(b)) }

// distinct removes all but the first entry with each ID.
func distinct(entries []store.Version) []store.Version {
	if len(entries) < 2 {
		return entries
	}
	seen := make(map[string]bool, len(entries))
	return slices.DeleteFunc(entries, func(v store.Version) bool {
		repeated := seen[v.ID]
		seen[v.ID] = true
		return repeated
	})
}

// order returns one page of a key's distinct entries from the newest to the oldest. The page
// follows the version after, or is the first if that is "".
func (c *client) order(ctx context.Context, entries []store.Version, after string) ([]store.Version, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	entries, moved, err := placeNull(entries)
	if err == nil && !moved && mayBeGrouped(entries) {
		entries, err = c.merge(ctx, entries, after)
	}
	if err != nil {
		return nil, err
	}
	for i := range entries {
		v, first := &entries[i], i == 0 && after == ""
		switch {
		case first && !v.Latest:
			return nil, untrusted(v.Key, store.Changed, "the latest version is missing or out of order")
		case !first && v.Latest && !mayClaimLatest(entries, i, moved):
			return nil, untrusted(v.Key, store.Changed, "version %q is reported as the latest, but is not listed first", v.ID)
		}
		v.Latest = first
	}
	return entries, nil
}

// mayClaimLatest reports whether entry i may be reported as the latest although it is not the first. A
// server that misplaces the null version reports it, and the newest other entry, as latest.
func mayClaimLatest(entries []store.Version, i int, misplacesNull bool) bool {
	newestOther := i == 1 && isNull(entries[0])
	return misplacesNull && (isNull(entries[i]) || newestOther)
}

// placeNull moves the null version to the position that its time shows, if the server lists it last
// whatever its age, as SeaweedFS does. It reports whether the server showed that fault.
func placeNull(entries []store.Version) (placed []store.Version, faulty bool, err error) {
	last := len(entries) - 1
	null, others := entries[last], entries[:last]
	if !isNull(null) {
		return entries, false, nil
	}
	faulty = slices.ContainsFunc(others, func(v store.Version) bool {
		bothLatest := null.Latest && v.Latest
		nullIsNewer := !v.Marker && !null.Marker && isLater(&null, &v) // The times of markers are unreliable.
		return bothLatest || nullIsNewer
	})
	if !faulty {
		return entries, false, nil
	}
	at := 0
	for at < last && isLater(&others[at], &null) {
		at++
	}
	for i := at; i < last; i++ {
		if !isLater(&null, &others[i]) {
			return nil, true, untrusted(null.Key, store.Permanent, "the order of the null version and %q is unknown", others[i].ID)
		}
	}
	return slices.Insert(others, at, null), true, nil
}

// mayBeGrouped reports whether the order of entries may only result from listing delete markers and
// versions separately, as versitygw does.
func mayBeGrouped(entries []store.Version) bool {
	changes, proven := 0, true
	for i := 1; i < len(entries); i++ {
		if entries[i].Marker != entries[i-1].Marker {
			changes++
			// The listed time of a superseded entry may be later than that of its successor.
			proven = !entries[i].Latest && Written(&entries[i-1]).After(latestTime(&entries[i]))
		}
	}
	return changes == 1 && !proven
}

// merge interleaves delete markers and versions, each of which are already in order. Times are too
// coarse for that, so it asks the server which entry comes next.
func (c *client) merge(ctx context.Context, entries []store.Version, after string) ([]store.Version, error) {
	var markers, objects []store.Version
	for _, v := range entries {
		if v.Marker {
			markers = append(markers, v)
		} else {
			objects = append(objects, v)
		}
	}
	merged := make([]store.Version, 0, len(entries))
	checked := false
	for len(markers) > 0 && len(objects) > 0 {
		if after != "" && !checked {
			if err := c.checkFollow(ctx, &markers[0], &objects[0], after); err != nil {
				return nil, err
			}
			checked = true
		}
		markerFirst, err := c.comesFirst(ctx, &markers[0], &objects[0], after)
		if err != nil {
			return nil, err
		}
		from := &objects
		if markerFirst {
			from = &markers
		}
		next := (*from)[0]
		merged, *from = append(merged, next), (*from)[1:]
		if !isNull(next) {
			after = next.ID
		}
	}
	return append(append(merged, markers...), objects...), nil
}

// checkFollow returns an error unless the page after the version after has both a and b. A server
// that loses entries after an ID marker would otherwise mislead comesFirst.
func (c *client) checkFollow(ctx context.Context, a, b *store.Version, after string) error {
	entries, _, err := c.listKey(ctx, a.Key, after, maxPage)
	if err == nil && !(contains(entries, a) && contains(entries, b)) {
		return untrusted(a.Key, store.Changed, "%q or %q is missing from the page after %q", a.ID, b.ID, after)
	}
	return err
}

func contains(entries []store.Version, v *store.Version) bool {
	return slices.ContainsFunc(entries, func(e store.Version) bool { return e.ID == v.ID })
}

// comesFirst reports whether a is newer than b, given that one of them is the next entry after the
// version after. It requests longer and longer pages until one has either entry.
func (c *client) comesFirst(ctx context.Context, a, b *store.Version, after string) (bool, error) {
	if a.Latest != b.Latest {
		return a.Latest, nil
	}
	for n := 1; n <= maxProbe; n++ {
		entries, _, err := c.listKey(ctx, a.Key, after, n)
		if err != nil {
			return false, err
		}
		hasA, hasB := contains(entries, a), contains(entries, b)
		if hasA != hasB {
			return hasA, nil
		}
		if hasA {
			break
		}
	}
	return false, untrusted(a.Key, store.Changed, "the order of the delete marker %q and the version %q is unknown", a.ID, b.ID)
}
