package oracle

import (
	"slices"
	"sync"
	"time"
)

// Version is what stood at a key of the source for some time.
type Version struct {
	Object
	Gone         bool      // nothing stood there
	Since, Until time.Time // at the widest; no Until means that it stands there still
}

// History is everything that ever stood at the source. It is safe for concurrent use; the zero value is an empty source.
type History struct {
	mu       sync.Mutex
	versions map[string][]Version
}

// Change has write put an object to a key, nil to remove it, and keeps when that was. While write is at work both versions may be seen.
func (h *History) Change(key string, to *Object, write func() error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	v := Version{Gone: to == nil, Since: time.Now()}
	if err := write(); err != nil {
		return err
	}
	if to != nil { // the write may have told more of it
		v.Object = *to
	}
	old := h.versions[key]
	if len(old) > 0 {
		old[len(old)-1].Until = time.Now()
	}
	if h.versions == nil {
		h.versions = map[string][]Version{}
	}
	h.versions[key] = append(old, v)
	return nil
}

// Keys returns all keys that were ever used, ascending.
func (h *History) Keys() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	keys := make([]string, 0, len(h.versions))
	for key := range h.versions {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// Now returns what stands at a key.
func (h *History) Now(key string) (o Object, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.versions[key]
	if len(all) == 0 || all[len(all)-1].Gone {
		return Object{}, false
	}
	return all[len(all)-1].Object, true
}

// during returns what stood at a key at some moment of a span, absence included.
func (h *History) during(key string, from, to time.Time) (seen []Version) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.versions[key]
	if len(all) == 0 || all[0].Since.After(from) {
		seen = append(seen, Version{Gone: true})
	}
	for _, v := range all {
		if !v.Since.After(to) && (v.Until.IsZero() || !v.Until.Before(from)) {
			seen = append(seen, v)
		}
	}
	return seen
}

// isThere reports whether a key had an object at some moment, and whether at all of them.
func isThere(seen []Version) (ever, always bool) {
	gone := slices.ContainsFunc(seen, func(v Version) bool { return v.Gone })
	there := slices.ContainsFunc(seen, func(v Version) bool { return !v.Gone })
	return there, there && !gone
}

// holds reports whether one of the versions has this content.
func holds(seen []Version, data []byte) bool {
	return slices.ContainsFunc(seen, func(v Version) bool { return !v.Gone && v.hasContent(data) })
}
