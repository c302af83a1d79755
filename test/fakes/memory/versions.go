package memory

import (
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"
)

// The versioning states of a bucket.
const (
	Enabled   = "Enabled"
	Suspended = "Suspended"
)

// NullVersion is the ID of an entry that was written while versioning was not enabled.
const NullVersion = "null"

// Versioning returns Enabled, Suspended, or "" if the bucket never had versioning.
func (b *Bucket) Versioning() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.versioning
}

// SetVersioning sets the state to Enabled or Suspended. The first call makes the existing objects
// null versions.
func (b *Bucket) SetVersioning(state string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.histories, b.versioning = b.allHistories(), state
	for key := range b.objects {
		b.objects[key] = b.histories[key][0]
	}
}

// allHistories returns b.histories, or its equivalent for a bucket that never had versioning.
func (b *Bucket) allHistories() map[string][]*Object {
	if b.versioning != "" {
		return b.histories
	}
	histories := map[string][]*Object{}
	for key, o := range b.objects {
		null := *o
		null.Version = NullVersion
		histories[key] = []*Object{&null}
	}
	return histories
}

// addVersion gives o an ID and makes it the newest entry of its key.
func (b *Bucket) addVersion(o *Object) {
	o.Version = NullVersion
	if b.versioning == Enabled {
		o.Version = rand.Text() + "/=" // IDs are opaque, so a client must escape them
	}
	b.setHistory(o.Key, slices.Insert(slices.DeleteFunc(b.histories[o.Key], hasID(o.Version)), 0, o))
}

func hasID(id string) func(*Object) bool { return func(o *Object) bool { return o.Version == id } }

// setHistory stores a key's history and updates its current object.
func (b *Bucket) setHistory(key string, history []*Object) {
	b.histories[key], b.sorted = history, nil
	delete(b.objects, key)
	if len(history) > 0 && !history[0].Marker {
		b.objects[key] = history[0]
	}
}

// History returns the versions and delete markers of a key, newest first.
func (b *Bucket) History(key string) []*Object {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.allHistories()[key])
}

// Version returns a version or delete marker, or nil if it does not exist.
func (b *Bucket) Version(key, id string) *Object {
	history := b.History(key)
	if i := slices.IndexFunc(history, hasID(id)); i >= 0 {
		return history[i]
	}
	return nil
}

// AddMarker adds a delete marker and returns it. The bucket must have versioning.
func (b *Bucket) AddMarker(key string, now time.Time) *Object {
	b.mu.Lock()
	defer b.mu.Unlock()
	marker := &Object{Key: key, Marker: true, Modified: now}
	b.addVersion(marker)
	return marker
}

// DeleteVersion removes a version or delete marker. The bucket must have versioning.
func (b *Bucket) DeleteVersion(key, id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.setHistory(key, slices.DeleteFunc(b.histories[key], hasID(id)))
}

// Replace stores changed in place of old without adding a version. It reports whether old still
// existed.
func (b *Bucket) Replace(old, changed *Object) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i, current := slices.Index(b.histories[old.Key], old), b.objects[old.Key] == old
	if i >= 0 {
		b.histories[old.Key][i] = changed
	}
	if current {
		b.objects[old.Key] = changed
	}
	return i >= 0 || current
}

// ListedVersion is an entry in a version listing.
type ListedVersion struct {
	*Object
	Latest bool
}

// ListVersions returns up to n entries under prefix that follow the key afterKey or, if afterID is
// set, that version of it. It also reports whether there are more.
func (b *Bucket) ListVersions(prefix, afterKey, afterID string, n int) (page []ListedVersion, more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	histories := b.allHistories()
	for _, key := range slices.Sorted(maps.Keys(histories)) {
		if key < afterKey || !strings.HasPrefix(key, prefix) {
			continue
		}
		started := key > afterKey
		for i, o := range histories[key] {
			switch {
			case !started:
				started = o.Version == afterID
			case len(page) == n:
				return page, true
			default:
				page = append(page, ListedVersion{o, i == 0})
			}
		}
	}
	return page, false
}
