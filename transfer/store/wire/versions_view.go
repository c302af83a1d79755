package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// VersionedStore is the set of interfaces that the views of a store forward.
type VersionedStore interface {
	store.Destination
	store.KeyChecker
	store.MultipartUploader
	store.SumChooser
	store.MetadataAdapter
	store.TagACLReader
	store.Restorer
	store.WritePolicyReporter
}

// VersionViews creates the views of a store that address one version.
type VersionViews struct {
	Store  VersionedStore
	Client *Client // the store's client
	Header string  // the vendor's response header for the version ID, in canonical form
	// CheckStamp returns an error unless the server honors a stamp that is not zero. It is nil if
	// the vendor has no stamps.
	CheckStamp func(ctx context.Context, stamp store.VersionStamp) error
}

// ErrNoStamps is the error for a store.VersionStamp that the server would ignore.
var ErrNoStamps = errors.New("the server does not accept a chosen version ID or time")

// At implements store.VersionSource.AtVersion.
func (v VersionViews) At(key, id string) store.Source {
	v.Client.hasViews.Store(true)
	return &versionReader{views: v, key: key, id: func() string { return id }}
}

// New implements store.VersionDestination.NewVersion.
func (v VersionViews) New(key string, stamp store.VersionStamp) store.VersionWriter {
	v.Client.hasViews.Store(true)
	w := &versionWriter{stamp: stamp}
	w.versionReader = versionReader{views: v, key: key, id: func() string {
		id, _ := w.Written()
		return id
	}}
	return w
}

// Remove implements store.VersionRemover.RemoveVersion.
func (v VersionViews) Remove(ctx context.Context, key, id string) error {
	v.Client.hasViews.Store(true)
	ctx, err := (&versionReader{views: v, key: key, id: func() string { return id }}).scoped(ctx, "delete", key)
	if err != nil {
		return err
	}
	return v.Store.Delete(ctx, key)
}

// versionReader is a view of one version of one key.
type versionReader struct {
	views VersionViews
	key   string
	id    func() string // returns "" if there is no version to read
}

// scoped returns the context in which requests for key address the view's version.
func (r *versionReader) scoped(ctx context.Context, op, key string) (context.Context, error) {
	if err := r.checkOwn(op, key); err != nil {
		return nil, err
	}
	id := r.id()
	if id == "" {
		return nil, &store.Error{Op: op, Key: key, Class: store.NotFound, Err: errors.New("the version does not exist")}
	}
	return context.WithValue(ctx, versionScopeKey{}, &versionScope{key: key, header: r.views.Header, read: id}), nil
}

func (r *versionReader) checkOwn(op, key string) error {
	if key != r.key {
		return Permanent(op, key, fmt.Errorf("the view is limited to the key %q", r.key))
	}
	return nil
}

// asCurrent returns the context in which to repeat a read that failed with err, or false if it
// should not be repeated. versitygw finds a current null version by its ID only for GetObject.
func (r *versionReader) asCurrent(ctx context.Context, err error) (context.Context, bool) {
	if store.ClassOf(err) != store.NotFound || r.id() != store.NullVersion {
		return nil, false
	}
	scope := &versionScope{key: r.key, header: r.views.Header, read: store.NullVersion, current: true}
	return context.WithValue(ctx, versionScopeKey{}, scope), true
}

// versionReadError adapts the error of a read by version ID. Such a read needs its own permission,
// and gets status 405 if the version is a delete marker
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/DeleteMarker.html).
func versionReadError(err error) error {
	e, ok := errors.AsType[*store.Error](err)
	switch {
	case ok && e.Status == http.StatusMethodNotAllowed:
		e.Class = store.NotFound
	case store.IsDenied(err):
		e.Op = "read version"
	}
	return err
}

// Abilities implements store.Source.
func (r *versionReader) Abilities() store.Capabilities {
	a := r.views.Store.Abilities()
	a.Conditional, a.ConditionalCreate = false, false
	return a
}

// Check implements store.Source.
func (r *versionReader) Check(ctx context.Context) (time.Time, error) {
	return r.views.Store.Check(ctx)
}

// List implements store.Source. It lists the store's current objects.
func (r *versionReader) List(opts store.ListOptions) store.Lister { return r.views.Store.List(opts) }

// Close implements store.Source. It leaves the store open.
func (r *versionReader) Close() error { return nil }

// Stat implements store.Source.
func (r *versionReader) Stat(ctx context.Context, key string) (store.Object, error) {
	ctx, err := r.scoped(ctx, "stat", key)
	if err != nil {
		return store.Object{}, err
	}
	o, err := r.views.Store.Stat(ctx, key)
	if current, ok := r.asCurrent(ctx, err); ok {
		o, err = r.views.Store.Stat(current, key)
	} else if store.ClassOf(err) == store.NotFound && store.SoftwareOf(r.views.Store) == softwareVersityGW {
		o, err = r.statByGet(ctx, key)
	}
	return o, versionReadError(err)
}

// softwareVersityGW is the result of store.SoftwareOf for versitygw.
const softwareVersityGW = "VERSITYGW"

// statByGet describes a version by the headers of a GET. While the null version of a key is current,
// versitygw 1.8 responds to HEAD with 404 for all of the key's other versions.
func (r *versionReader) statByGet(ctx context.Context, key string) (store.Object, error) {
	body, o, err := r.views.Store.Open(ctx, key, store.OpenOptions{Length: -1})
	if err == nil {
		_ = body.Close() // The content is not needed.
	}
	return o, err
}

// Open implements store.Source.
func (r *versionReader) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	ctx, err := r.scoped(ctx, "open", key)
	if err != nil {
		return nil, store.Object{}, err
	}
	body, o, err := r.views.Store.Open(ctx, key, opts)
	if ctx, ok := r.asCurrent(ctx, err); ok { // an empty range is read with HEAD
		body, o, err = r.views.Store.Open(ctx, key, opts)
	}
	return body, o, versionReadError(err)
}

// Detail implements store.TagACLReader.
func (r *versionReader) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	ctx, err := r.scoped(ctx, "get tags", key)
	if err != nil {
		return nil, err
	}
	lost, err := r.views.Store.Detail(ctx, key, want, m)
	err = store.ExplainVersion(err)
	if ctx, ok := r.asCurrent(ctx, err); ok {
		lost, err = r.views.Store.Detail(ctx, key, want, m)
		if err == nil { // The response does not show which version it describes.
			_, err = r.views.Store.Stat(ctx, key)
		}
	}
	return lost, err
}

// IsPublic implements store.AnonymousReader. A bucket may serve anyone only its current versions.
func (r *versionReader) IsPublic(ctx context.Context, key string) (bool, error) {
	byID, err := r.scoped(ctx, OpAnonymous, key)
	if err != nil {
		return false, err
	}
	if public, err := store.IsPublic(byID, r.views.Store, key); public || err != nil {
		return public, err
	}
	current := &versionScope{key: key, header: r.views.Header, read: r.id(), current: true}
	public, err := store.IsPublic(context.WithValue(ctx, versionScopeKey{}, current), r.views.Store, key)
	return public, IgnoreNotFound(err)
}

// SetTags implements store.TagWriter.
func (r *versionReader) SetTags(ctx context.Context, key string, tags map[string]string) error {
	writer, ok := r.views.Store.(store.TagWriter)
	if !ok {
		return Permanent("set tags", key, errors.ErrUnsupported)
	}
	ctx, err := r.scoped(ctx, "set tags", key)
	if err != nil {
		return err
	}
	err = store.ExplainVersion(writer.SetTags(ctx, key, tags))
	if ctx, ok := r.asCurrent(ctx, err); ok {
		if _, err := r.views.Store.Stat(ctx, key); err != nil { // Another version may be current.
			return err
		}
		return writer.SetTags(ctx, key, tags)
	}
	return err
}

// SetAccess implements store.ACLWriter.
func (r *versionReader) SetAccess(ctx context.Context, key string, access store.Access) error {
	const op = "set ACL"
	writer, ok := r.views.Store.(store.ACLWriter)
	if !ok {
		return Permanent(op, key, errors.ErrUnsupported)
	}
	ctx, err := r.scoped(ctx, op, key)
	if err != nil {
		return err
	}
	return store.ExplainVersion(writer.SetAccess(ctx, key, access))
}

// Restore implements store.Restorer.
func (r *versionReader) Restore(ctx context.Context, key string, days int, speed string) error {
	ctx, err := r.scoped(ctx, "restore", key)
	if err != nil {
		return err
	}
	return store.ExplainVersion(r.views.Store.Restore(ctx, key, days, speed))
}

// StatPart implements store.PartSizer.
func (r *versionReader) StatPart(ctx context.Context, key, etag string, number int) (store.PartInfo, error) {
	sizer, ok := r.views.Store.(store.PartSizer)
	if !ok {
		return store.PartInfo{}, nil
	}
	ctx, err := r.scoped(ctx, "stat part", key)
	if err != nil {
		return store.PartInfo{}, err
	}
	part, err := sizer.StatPart(ctx, key, etag, number)
	if ctx, ok := r.asCurrent(ctx, err); ok { // etag identifies the content
		return sizer.StatPart(ctx, key, etag, number)
	}
	return part, err
}

// versionWriter implements store.VersionWriter.
type versionWriter struct {
	versionReader
	stamp store.VersionStamp

	writing sync.Mutex // held during a call that adds or removes the version

	mu        sync.Mutex
	written   string // the ID of the version; "" if none is known
	uncertain error  // the failure of a write that may have succeeded
}

// Written implements store.VersionWriter.
func (w *versionWriter) Written() (id string, uncertain bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.written, w.uncertain != nil
}

func (w *versionWriter) record(id string, uncertain error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.written, w.uncertain = id, uncertain
}

// admit returns an error unless the view may start a write to key.
func (w *versionWriter) admit(ctx context.Context, op, key string) error {
	if err := w.checkOwn(op, key); err != nil {
		return err
	}
	w.mu.Lock()
	written, uncertain := w.written, w.uncertain
	w.mu.Unlock()
	switch {
	case uncertain != nil:
		return Permanent(op, key, fmt.Errorf("%w: %s", store.ErrUncertainWrite, uncertain.Error()))
	case written != "":
		return Permanent(op, key, store.ErrVersionWritten)
	case w.stamp == (store.VersionStamp{}):
		return nil
	case w.views.CheckStamp == nil:
		return Permanent(op, key, ErrNoStamps)
	}
	return w.views.CheckStamp(ctx, w.stamp)
}

// commit calls write, which makes the version visible with a request that has the given method.
func (w *versionWriter) commit(
	ctx context.Context, op, method, key string, write func(context.Context) (store.Object, error),
) (store.Object, error) {
	w.writing.Lock()
	defer w.writing.Unlock()
	if err := w.admit(ctx, op, key); err != nil {
		return store.Object{}, err
	}
	log := &commitLog{method: method}
	scope := &versionScope{key: key, header: w.views.Header, stamp: w.stamp, commit: log}
	o, err := write(context.WithValue(ctx, versionScopeKey{}, scope))
	if err != nil {
		if log.sent && !store.IsRejected(err) {
			w.record("", err)
		}
		return store.Object{}, err
	}
	id := cmp.Or(log.id, store.NullVersion)
	w.record(id, nil)
	if w.stamp.ID != "" && id != w.stamp.ID {
		err := fmt.Errorf("requested the version ID %q, but the server assigned %q", w.stamp.ID, Truncate(id, 200))
		return store.Object{}, Permanent(op, key, err)
	}
	return o, nil
}

// Put implements store.Destination.
func (w *versionWriter) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	opts.Condition = store.Condition{}
	return w.commit(ctx, "put", http.MethodPut, key, func(ctx context.Context) (store.Object, error) {
		return w.views.Store.Put(ctx, key, body, opts)
	})
}

// CompleteUpload implements store.MultipartUploader.
func (w *versionWriter) CompleteUpload(
	ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions,
) (store.Object, error) {
	opts.Condition = store.Condition{}
	return w.commit(ctx, "complete upload", http.MethodPost, key, func(ctx context.Context) (store.Object, error) {
		return w.views.Store.CompleteUpload(ctx, key, id, parts, opts)
	})
}

// Delete implements store.Destination. It removes only the version that the view wrote.
func (w *versionWriter) Delete(ctx context.Context, key string) error {
	w.writing.Lock()
	defer w.writing.Unlock()
	ctx, err := w.scoped(ctx, "delete", key)
	if err != nil {
		return IgnoreNotFound(err)
	}
	if err := w.views.Store.Delete(ctx, key); err != nil {
		return store.ExplainVersion(err)
	}
	w.record("", nil)
	return nil
}

// CreateUpload implements store.MultipartUploader. The upload keeps the stamp's ID, so only a view
// with the same stamp may complete it.
func (w *versionWriter) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	if err := w.admit(ctx, "create upload", key); err != nil {
		return "", err
	}
	ctx = context.WithValue(ctx, versionScopeKey{}, &versionScope{key: key, stamp: w.stamp})
	return w.views.Store.CreateUpload(ctx, key, opts)
}

// PartLimits implements store.MultipartUploader.
func (w *versionWriter) PartLimits() (smallest, largest int64, limit int) {
	return w.views.Store.PartLimits()
}

// NoteWorkaround passes text to the store; see store.NoteWorkaround.
func (w *versionWriter) NoteWorkaround(text string) bool {
	return store.NoteWorkaround(w.views.Store, text)
}

// PreferredPartSize returns that of the store; see store.PreferredPartSize.
func (w *versionWriter) PreferredPartSize() int64 { return store.PreferredPartSize(w.views.Store) }

// ListUploads implements store.MultipartUploader.
func (w *versionWriter) ListUploads(ctx context.Context, key string) ([]store.Upload, error) {
	return w.views.Store.ListUploads(ctx, key)
}

// UploadPart implements store.MultipartUploader.
func (w *versionWriter) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	return w.views.Store.UploadPart(ctx, key, id, n, body)
}

// ListParts implements store.MultipartUploader.
func (w *versionWriter) ListParts(ctx context.Context, key, id string) ([]store.Part, error) {
	return w.views.Store.ListParts(ctx, key, id)
}

// AbortUpload implements store.MultipartUploader.
func (w *versionWriter) AbortUpload(ctx context.Context, key, id string) error {
	return w.views.Store.AbortUpload(ctx, key, id)
}

// CheckKey implements store.KeyChecker.
func (w *versionWriter) CheckKey(key string) error { return w.views.Store.CheckKey(key) }

// WantSums implements store.SumChooser.
func (w *versionWriter) WantSums() store.SumKinds { return w.views.Store.WantSums() }

// Fit implements store.MetadataAdapter.
func (w *versionWriter) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	return w.views.Store.Fit(m)
}

// WritePolicy implements store.WritePolicyReporter.
func (w *versionWriter) WritePolicy() store.WritePolicy { return w.views.Store.WritePolicy() }
