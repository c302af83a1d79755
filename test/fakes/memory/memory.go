// Package memory stores a bucket's objects and multipart uploads in memory for the protocol fakes.
// It is independent of any protocol: each fake defines its own ETags, preconditions and wire
// format.
package memory

import (
	"net/http"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Object is a stored object. It must not be modified after it is put in a bucket.
type Object struct {
	Key      string
	Data     []byte
	ETag     string      // in the protocol's format, without quotes
	Header   http.Header // stored with the object and returned on reads
	Type     string      // the protocol's name for the object type
	Class    string      // storage class
	Target   string      // key that a link points to
	Tags     string      // in the format of the protocol's tagging header
	ACL      string      // canned; "" is the default
	Modified time.Time
	// Version is the version ID, which the bucket assigns. It is "" if the bucket never had versioning.
	Version string
	Marker  bool // the entry is a delete marker, which has only a key, a version ID and a time
}

// Part is one part of an upload.
type Part struct {
	Number   int
	Data     []byte
	ETag     string
	Modified time.Time
}

// Upload is an open multipart upload.
type Upload struct {
	ID, Key, Class string
	Tags, ACL      string
	Header         http.Header
	Began          time.Time
	parts          map[int]*Part
}

// Parts returns the upload's parts in ascending order.
func (u *Upload) Parts() []*Part {
	parts := make([]*Part, 0, len(u.parts))
	for _, p := range u.parts {
		parts = append(parts, p)
	}
	slices.SortFunc(parts, func(a, b *Part) int { return a.Number - b.Number })
	return parts
}

// Bucket holds objects and open uploads. It is safe for concurrent use.
type Bucket struct {
	mu      sync.Mutex
	objects map[string]*Object
	sorted  []string // sorted keys; nil if they must be sorted again
	uploads map[string]*Upload
	lastID  int

	versioning string               // "", Enabled or Suspended
	histories  map[string][]*Object // by key, newest first; nil until versioning is set
}

// NewBucket returns an empty bucket.
func NewBucket() *Bucket {
	return &Bucket{objects: map[string]*Object{}, uploads: map[string]*Upload{}}
}

// Get returns an object, or nil if it does not exist.
func (b *Bucket) Get(key string) *Object {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.objects[key]
}

// Put stores an object. If allow is not nil, Put first calls it with the current object or nil, and
// aborts if it returns an error.
func (b *Bucket) Put(o *Object, allow func(now *Object) error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.put(o, allow)
}

func (b *Bucket) put(o *Object, allow func(now *Object) error) error {
	now := b.objects[o.Key]
	if allow != nil {
		if err := allow(now); err != nil {
			return err
		}
	}
	if now == nil {
		b.sorted = nil
	}
	b.objects[o.Key] = o
	if b.versioning != "" {
		b.addVersion(o)
	}
	return nil
}

// Delete removes an object and reports whether there was one. A bucket with versioning gets a
// delete marker.
func (b *Bucket) Delete(key string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ok := b.objects[key]
	if b.versioning != "" {
		b.addVersion(&Object{Key: key, Marker: true, Modified: time.Now()})
	}
	if ok {
		delete(b.objects, key)
		b.sorted = nil
	}
	return ok
}

// List returns up to most objects that have the prefix and sort after the key after, in byte order.
// It also reports whether there are more.
func (b *Bucket) List(prefix, after string, most int) (objects []*Object, more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.sorted == nil {
		b.sorted = make([]string, 0, len(b.objects))
		for key := range b.objects {
			b.sorted = append(b.sorted, key)
		}
		sort.Strings(b.sorted)
	}
	i := sort.Search(len(b.sorted), func(i int) bool { return b.sorted[i] > after && b.sorted[i] >= prefix })
	for ; i < len(b.sorted) && strings.HasPrefix(b.sorted[i], prefix); i++ {
		if len(objects) == most {
			return objects, true
		}
		objects = append(objects, b.objects[b.sorted[i]])
	}
	return objects, false
}

// Listed is an entry in a listing: an object or a common prefix.
type Listed struct {
	*Object
	Folder string // the common prefix, including the delimiter; "" for an object
}

// ListFolders is like List, but groups keys that contain the delimiter after the prefix into common
// prefixes. last is the marker for the next page.
func (b *Bucket) ListFolders(prefix, delimiter, after string, most int) (all []Listed, last string, more bool) {
	for last = after; ; {
		behind := last
		if delimiter != "" && strings.HasSuffix(last, delimiter) && len(last) > len(prefix) {
			behind += "\U0010ffff" // skip all keys under the common prefix
		}
		objects, _ := b.List(prefix, behind, 1)
		switch {
		case len(objects) == 0:
			return all, last, false
		case len(all) == most:
			return all, last, true
		}
		o := objects[0]
		last = o.Key
		entry := Listed{Object: o}
		if i := strings.Index(o.Key[len(prefix):], delimiter); delimiter != "" && i >= 0 {
			last = o.Key[:len(prefix)+i+len(delimiter)]
			entry = Listed{Folder: last}
		}
		all = append(all, entry)
	}
}

// CreateUpload opens an upload and returns its new ID.
func (b *Bucket) CreateUpload(u Upload) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastID++
	u.ID = "UPLOAD" + strings.Repeat("0", 8-len(strconv.Itoa(b.lastID))) + strconv.Itoa(b.lastID)
	u.parts = map[int]*Part{}
	b.uploads[u.ID] = &u
	return u.ID
}

// PutPart stores a part and reports whether the upload is open.
func (b *Bucket) PutPart(key, id string, p *Part) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	u := b.uploads[id]
	if u == nil || u.Key != key {
		return false
	}
	u.parts[p.Number] = p
	return true
}

// Parts returns an upload's parts in ascending order, and reports whether the upload is open.
func (b *Bucket) Parts(key, id string) ([]*Part, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	u := b.uploads[id]
	if u == nil || u.Key != key {
		return nil, false
	}
	return u.Parts(), true
}

// Complete calls join to build an object from an upload, stores the object like Put, and closes the
// upload. It reports whether the upload was open. After an error, the upload stays open.
func (b *Bucket) Complete(key, id string, join func(*Upload) (*Object, error), allow func(now *Object) error) (bool, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	u := b.uploads[id]
	if u == nil || u.Key != key {
		return false, nil
	}
	o, err := join(u)
	if err == nil {
		err = b.put(o, allow)
	}
	if err != nil {
		return true, err
	}
	delete(b.uploads, id)
	return true, nil
}

// Abort drops an upload and reports whether it was open.
func (b *Bucket) Abort(key, id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	u := b.uploads[id]
	if u == nil || u.Key != key {
		return false
	}
	delete(b.uploads, id)
	return true
}

// Uploads returns the open uploads, ordered by key and then by ID.
func (b *Bucket) Uploads() []Upload {
	b.mu.Lock()
	defer b.mu.Unlock()
	uploads := make([]Upload, 0, len(b.uploads))
	for _, u := range b.uploads {
		uploads = append(uploads, Upload{ID: u.ID, Key: u.Key, Began: u.Began})
	}
	slices.SortFunc(uploads, func(a, b Upload) int {
		if c := strings.Compare(a.Key, b.Key); c != 0 {
			return c
		}
		return strings.Compare(a.ID, b.ID)
	})
	return uploads
}

// UploadsAfter returns up to n open uploads under prefix that sort after key. If id is set, the
// page starts after that upload of key instead.
func (b *Bucket) UploadsAfter(prefix, key, id string, n int) (page []Upload, more bool) {
	for _, u := range b.Uploads() {
		if !strings.HasPrefix(u.Key, prefix) || u.Key < key || u.Key == key && key != "" && (id == "" || u.ID <= id) {
			continue
		}
		if len(page) == n {
			return page, true
		}
		page = append(page, u)
	}
	return page, false
}
