package versions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// cacheSize is the number of keys in each of the two generations of a Snapshot's cache.
const cacheSize = 20000

// Snapshot is a store.Source that shows a bucket as it was at one time. For each key it has the
// newest version that is not later than that time, unless that is a delete marker. It reads by
// version ID, and no store.Copier can copy from it. A key whose version cannot be determined is
// listed with Object.Err.
//
// The server's times decide (see Written). If it truncates them to seconds, the snapshot includes
// the whole second of its time.
type Snapshot struct {
	source store.VersionSource
	at     time.Time

	mu         sync.Mutex
	young, old map[string]choice // recently listed keys, which saves a listing for each read
}

// choice identifies the version of a key in a Snapshot.
type choice struct {
	id, etag string
	written  time.Time
}

// NewSnapshot returns source as it was at the given time, which must be in the past.
func NewSnapshot(source store.VersionSource, at time.Time) *Snapshot {
	return &Snapshot{source: source, at: at, young: map[string]choice{}}
}

// Unwrap returns the store with the current objects.
func (s *Snapshot) Unwrap() store.Source { return s.source }

// Abilities implements store.Source.
func (s *Snapshot) Abilities() store.Capabilities { return s.source.Abilities() }

// Check implements store.Source.
func (s *Snapshot) Check(ctx context.Context) (time.Time, error) { return s.source.Check(ctx) }

// Close implements store.Source. It closes the underlying store.
func (s *Snapshot) Close() error { return s.source.Close() }

// Single implements store.SingleObjectSource. The location names an object if that existed at the
// snapshot's time, whether or not it still does.
func (s *Snapshot) Single(ctx context.Context) (key string, ok bool, err error) {
	source, ok := s.source.(store.SingleVersionSource)
	if !ok {
		return "", false, nil
	}
	return source.SingleIf(func(key string) error {
		_, err := s.find(ctx, "stat", key)
		return err
	})
}

// Renew implements store.Renewer.
func (s *Snapshot) Renew(ctx context.Context, c store.Credentials) error {
	if r, ok := s.source.(store.Renewer); ok {
		return r.Renew(ctx, c)
	}
	return errors.New("the source cannot change its credentials")
}

// BucketFeatures implements store.BucketInspector.
func (s *Snapshot) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	if b, ok := s.source.(store.BucketInspector); ok {
		found, _ = b.BucketFeatures(ctx)
	}
	return found &^ store.FeatureVersions, false // the job has chosen one version of each key
}

// ErrUnknownVersion is wrapped by the error for a key whose state at the time of a Snapshot cannot
// be determined.
var ErrUnknownVersion = errors.New("the version at the chosen time is unknown")

func unknownVersion(key, format string, args ...any) error {
	err := fmt.Errorf("%w: %s", ErrUnknownVersion, fmt.Sprintf(format, args...))
	return &store.Error{Op: "find version", Key: key, Class: store.Permanent, Err: err}
}

// choose returns the version of a key at the snapshot's time, or false if the key did not exist.
func (s *Snapshot) choose(ctx context.Context, h *History) (store.Version, bool, error) {
	for v, err := range h.Newest(ctx) {
		switch {
		case err != nil:
			return v, false, err
		case v.ModTime.IsZero():
			return v, false, unknownVersion(h.Key, "version %q has no time", v.ID)
		case !Written(&v).After(s.at):
			if !v.Marker {
				s.remember(&v)
			}
			return v, !v.Marker, nil
		case isNull(v) && v.Kind != store.KindDir: // some servers never version directory markers
			return v, false, unknownVersion(h.Key, "the key was written at %s while versioning was off, which may have replaced that version",
				v.ModTime.Format(time.RFC3339))
		}
	}
	return store.Version{}, false, nil
}

func (s *Snapshot) remember(v *store.Version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.young) == cacheSize {
		s.young, s.old = map[string]choice{}, s.young
	}
	s.young[v.Key] = choice{v.ID, v.ETag, v.ModTime}
}

// find returns the version of key. The error has class NotFound if the key did not exist.
func (s *Snapshot) find(ctx context.Context, op, key string) (choice, error) {
	s.mu.Lock()
	c, ok := s.young[key]
	if !ok {
		c, ok = s.old[key]
	}
	s.mu.Unlock()
	if ok {
		return c, nil
	}
	h, err := newClient(s.source, Options{}).readExisting(ctx, key)
	if err != nil {
		return c, err
	}
	v, ok, err := s.choose(ctx, h)
	if err == nil && !ok {
		err = &store.Error{Op: op, Key: key, Class: store.NotFound, Err: errors.New("the object did not exist at the chosen time")}
	}
	return choice{v.ID, v.ETag, v.ModTime}, err
}

// confirm returns the error of a read of the chosen version, which returned o and err. A version
// that is gone is a failure, unlike a current object that is deleted during a copy.
func (c choice) confirm(key string, o *store.Object, err error) error {
	class := store.ClassOf(err)
	if class == store.NotFound {
		return unknownVersion(key, "version %q was deleted after it was listed", c.id)
	}
	readOther := err == nil && (o.ETag != c.etag || o.ModTime.Sub(c.written).Abs() >= time.Second)
	replaced := class == store.Precondition || readOther
	if replaced && c.id == store.NullVersion {
		return unknownVersion(key, "the null version was replaced after it was listed")
	}
	return err
}

// Stat implements store.Source. It also finds Brigade's current temporary objects, because a job
// that deletes writes one to detect that its source and destination overlap.
func (s *Snapshot) Stat(ctx context.Context, key string) (store.Object, error) {
	c, err := s.find(ctx, "stat", key)
	if err != nil && store.IsTemporary(key) {
		return s.source.Stat(ctx, key)
	}
	if err != nil {
		return store.Object{}, err
	}
	o, err := s.source.AtVersion(key, c.id).Stat(ctx, key)
	if err := c.confirm(key, &o, err); err != nil {
		return store.Object{}, err
	}
	return o, nil
}

// Open implements store.Source.
func (s *Snapshot) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	c, err := s.find(ctx, "open", key)
	if err != nil {
		return nil, store.Object{}, err
	}
	body, o, err := s.source.AtVersion(key, c.id).Open(ctx, key, opts)
	if failed := c.confirm(key, &o, err); failed != nil {
		if err == nil {
			_ = body.Close() // the wrong version
		}
		return nil, store.Object{}, failed
	}
	return body, o, nil
}

// viewAs returns the view of the chosen version of key as a T, or false if it is not one.
func viewAs[T any](ctx context.Context, s *Snapshot, op, key string) (view T, ok bool, err error) {
	c, err := s.find(ctx, op, key)
	if err != nil {
		return view, false, err
	}
	view, ok = s.source.AtVersion(key, c.id).(T)
	return view, ok, nil
}

// Detail implements store.TagACLReader. Tags and ACLs have no history, so they are the version's
// present ones.
func (s *Snapshot) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	view, ok, err := viewAs[store.TagACLReader](ctx, s, "get tags", key)
	if !ok {
		return nil, err
	}
	return view.Detail(ctx, key, want, m)
}

// IsPublic implements store.AnonymousReader.
func (s *Snapshot) IsPublic(ctx context.Context, key string) (bool, error) {
	view, ok, err := viewAs[store.AnonymousReader](ctx, s, "stat", key)
	if !ok {
		return false, err
	}
	return view.IsPublic(ctx, key)
}

// Restore implements store.Restorer.
func (s *Snapshot) Restore(ctx context.Context, key string, days int, speed string) error {
	view, ok, err := viewAs[store.Restorer](ctx, s, "restore", key)
	if !ok {
		return cmp.Or[error](err, &store.Error{Op: "restore", Key: key, Class: store.Permanent, Err: errors.ErrUnsupported})
	}
	return view.Restore(ctx, key, days, speed)
}

// StatPart implements store.PartSizer.
func (s *Snapshot) StatPart(ctx context.Context, key, etag string, number int) (store.PartInfo, error) {
	view, ok, err := viewAs[store.PartSizer](ctx, s, "stat part", key)
	if !ok {
		return store.PartInfo{}, err
	}
	return view.StatPart(ctx, key, etag, number)
}

// List implements store.Source.
func (s *Snapshot) List(opts store.ListOptions) store.Lister {
	// A page of entries may hold few keys, so a small page would only add requests.
	scanner := NewScanner(s.source, Options{From: opts.From, To: opts.To, First: opts.First, Whole: opts.Whole})
	return &snapshotLister{snapshot: s, scanner: scanner, max: cmp.Or(opts.Page, maxPage)}
}

// snapshotLister lists a Snapshot. It implements store.Resumer and store.Advancer, because any number
// of keys that did not exist may precede the next page.
type snapshotLister struct {
	snapshot *Snapshot
	scanner  *Scanner
	max      int
	page     []store.Object // the objects for the next page
	pending  *History       // a history that a failed request left undecided
	keys     int64          // the number of histories read
	closed   bool
}

// Next implements store.Lister.
func (l *snapshotLister) Next(ctx context.Context) ([]store.Object, error) {
	if l.closed {
		return nil, io.EOF
	}
	for len(l.page) == 0 || len(l.page) < l.max && l.scanner.Buffered() {
		err := l.addKey(ctx)
		if errors.Is(err, io.EOF) && len(l.page) > 0 {
			break
		}
		if err != nil {
			return nil, err
		}
	}
	page := l.page
	l.page = nil
	return page, nil
}

// addKey reads the next history, and adds its key to the page if it existed.
func (l *snapshotLister) addKey(ctx context.Context) (err error) {
	if l.pending == nil {
		if l.pending, err = l.scanner.Next(ctx); err != nil {
			return err
		}
	}
	v, ok, err := l.snapshot.choose(ctx, l.pending)
	switch {
	case errors.Is(err, ErrUntrusted), errors.Is(err, ErrUnknownVersion):
		l.page = append(l.page, store.Object{Key: l.pending.Key, Kind: store.KindSkipped, Reason: "unknown version", Err: err})
	case err != nil:
		return err
	case ok:
		l.page = append(l.page, v.Object)
	}
	l.pending = nil
	l.keys++
	return nil
}

// Resumes implements store.Resumer.
func (l *snapshotLister) Resumes() bool { return true }

// Advanced implements store.Advancer.
func (l *snapshotLister) Advanced() int64 { return l.keys }

// Close implements store.Lister.
func (l *snapshotLister) Close() error {
	l.closed = true
	l.scanner.Close()
	return nil
}
