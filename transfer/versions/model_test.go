package versions_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// fault is a set of ways in which the model deviates from the S3 API.
type fault uint

const (
	includesKey   fault = 1 << iota // a key marker without an ID includes that key
	repeatsMarker                   // a page starts with the entry that its ID marker names
	repeatsNull                     // a page that starts within a key repeats its null version
	markersFirst                    // a page has all delete markers before the versions
	wholeSeconds                    // the times of versions are truncated
	nullLast                        // the null version is listed last, and as the latest
	losesOne                        // the entry after an ID marker is omitted
	losesRest                       // the rest of the key after an ID marker is omitted
	losesKeys                       // some current keys are listed only if they are the prefix
	endsEarly                       // no page is marked as truncated
	shortPages                      // pages have at most four entries
	ignoresID                       // an ID marker restarts its key
	ignoresKey                      // every page is the first
	staysEmpty                      // after the first page, pages are empty and truncated
	unreliable                      // every fifth request fails
)

var (
	epoch          = time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)
	errUnavailable = errors.New("the server is unavailable")
)

// model is a versioned bucket whose listings have the given faults.
type model struct {
	store.VersionSource // nil; listings use no other methods than those below

	faults    fault
	histories map[string][]store.Version // newest first
	requests  int
}

// newModel returns a bucket with random histories, all written within a minute of epoch.
func newModel(r *rand.Rand, faults fault) *model {
	m := &model{faults: faults, histories: map[string][]store.Version{}}
	for range r.IntN(15) {
		key, now := randomKey(r), epoch
		history := make([]store.Version, 1+r.IntN([]int{2, 5, 30}[r.IntN(3)]))
		null := r.IntN(2 * len(history))
		for i := range slices.Backward(history) {
			now = now.Add(time.Duration(1+r.IntN(1500)) * time.Millisecond)
			v := store.Version{ID: fmt.Sprintf("%08x", r.Uint32()), Marker: r.IntN(3) == 0, Latest: i == 0}
			v.Key, v.ModTime = key, now
			if !v.Marker {
				v.Size, v.ETag = r.Int64N(100), v.ID
			}
			if !v.Marker && m.has(wholeSeconds) {
				v.ModTime = now.Truncate(time.Second)
			}
			if i == null {
				v.ID = store.NullVersion
			}
			history[i] = v
		}
		m.histories[key] = history
	}
	return m
}

// randomKey returns keys that are often prefixes of each other.
func randomKey(r *rand.Rand) string {
	return string(rune('a'+r.IntN(4))) + []string{"", "a", ".txt", "/a", "/b", "/b/c"}[r.IntN(6)]
}

func (m *model) has(f fault) bool { return m.faults&f != 0 }

func (m *model) keys() []string { return slices.Sorted(maps.Keys(m.histories)) }

func indexOf(history []store.Version, id string) int {
	return slices.IndexFunc(history, func(v store.Version) bool { return v.ID == id })
}

// listed returns the entries of a key that a query selects.
func (m *model) listed(key string, q store.VersionQuery) []store.Version {
	history := slices.Clone(m.histories[key])
	null := indexOf(history, store.NullVersion)
	if m.has(nullLast) && null >= 0 {
		v := history[null]
		v.Latest = true
		history = append(slices.Delete(history, null, null+1), v)
		history[0].Latest = true
	}
	switch {
	case key < q.KeyMarker, !strings.HasPrefix(key, q.Prefix):
		return nil
	case m.has(losesKeys) && q.Prefix != key && !history[0].Marker && len(history)%2 == 1:
		return nil
	case key > q.KeyMarker, q.IDMarker == "" && m.has(includesKey), q.IDMarker != "" && m.has(ignoresID):
		return history
	case q.IDMarker == "", m.has(losesRest):
		return nil
	}
	start := indexOf(history, q.IDMarker) + 1
	if m.has(repeatsMarker) {
		start--
	}
	if m.has(losesOne) {
		start = min(start+1, len(history))
	}
	if m.has(repeatsNull) && null >= 0 && null < start {
		return append([]store.Version{history[null]}, history[start:]...)
	}
	return history[start:]
}

func (m *model) ListVersions(_ context.Context, q store.VersionQuery) (page store.VersionPage, err error) {
	m.requests++
	switch {
	case m.requests > 100_000:
		panic("the listing does not end")
	case m.has(unreliable) && m.requests%5 == 0 && m.requests < 100:
		return page, errUnavailable
	case m.has(staysEmpty) && q.KeyMarker != "":
		return store.VersionPage{Truncated: true, NextKey: q.KeyMarker, NextID: fmt.Sprint(m.requests)}, nil
	case m.has(ignoresKey):
		q.KeyMarker, q.IDMarker = "", ""
	case m.has(shortPages):
		q.Max = min(q.Max, 4)
	}
	for _, key := range m.keys() {
		page.Entries = append(page.Entries, m.listed(key, q)...)
	}
	if len(page.Entries) > q.Max {
		page.Entries = page.Entries[:q.Max]
		if last := page.Entries[q.Max-1]; !m.has(endsEarly) {
			page.Truncated, page.NextKey, page.NextID = true, last.Key, last.ID
		}
	}
	if m.has(markersFirst) {
		markers := slices.DeleteFunc(slices.Clone(page.Entries), func(v store.Version) bool { return !v.Marker })
		page.Entries = slices.Concat(markers, slices.DeleteFunc(page.Entries, func(v store.Version) bool { return v.Marker }))
	}
	return page, nil
}

func (m *model) Stat(_ context.Context, key string) (store.Object, error) {
	if history := m.histories[key]; len(history) > 0 && !history[0].Marker {
		return history[0].Object, nil
	}
	return store.Object{}, &store.Error{Op: "stat", Key: key, Class: store.NotFound, Err: errors.New("no such key")}
}

func (m *model) List(opts store.ListOptions) store.Lister {
	var page onePage
	for _, key := range m.keys() {
		if v := m.histories[key][0]; !v.Marker && inRange(key, opts.From, opts.To) {
			page = append(page, v.Object)
		}
	}
	return &page
}

func inRange(key, from, to string) bool { return key >= from && (to == "" || key < to) }

// onePage is a store.Lister for a slice.
type onePage []store.Object

func (p *onePage) Next(context.Context) ([]store.Object, error) {
	page := *p
	*p = nil
	if len(page) == 0 {
		return nil, io.EOF
	}
	return page, nil
}

func (p *onePage) Close() error { return nil }
