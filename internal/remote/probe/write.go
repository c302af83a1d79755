package probe

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// content is the content of every test object.
const content = "Written by brigade remote test. It is safe to delete this object.\n"

func body() store.Body { return store.Body{Bytes: []byte(content), Size: int64(len(content))} }

// writer runs the checks that change the bucket.
type writer struct {
	*prober
	keys    int      // the number of keys that newKey has returned
	written []string // the keys that may exist
}

func (p *prober) testWrites(ctx context.Context) {
	w := &writer{prober: p}
	if p.refusesLocks && w.features(ctx)&store.FeatureRetention != 0 {
		p.set(Write, Failed, message.New("probe.locked", "the bucket has Object Lock, which might keep the test objects"),
			message.New("probe.use_unlocked", "test a bucket without Object Lock"))
		return
	}
	if w.locksNewObjects(ctx) {
		w.skip(message.New("probe.retention",
			"the bucket's default retention would lock the test objects"), Write, Multipart, ListUploads, AbortUpload, Delete)
		return
	}
	classes := store.StorageClasses(p.store.Abilities().Classes)
	p.standardClass, _ = classes.For(store.StorageClass{Name: "STANDARD", Tier: store.TierStandard})
	_, _ = rand.Read(p.nonce[:]) // never fails
	if w.testPut(ctx) {
		w.testUploads(ctx)
	}
	w.testDelete(context.WithoutCancel(ctx))
}

// locksNewObjects reports whether the bucket is known to have a default retention.
func (w *writer) locksNewObjects(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()
	v, _ := survey.NewBucket(w.store, nil).Peek(ctx, fsm.SettingRetention) // An unknown value is not set.
	return v.IsSet()
}

// newKey returns a unique key. It has the form of a temporary file, so that jobs ignore a leftover.
func (w *writer) newKey() string {
	w.keys++
	return fmt.Sprintf("%s%x-0.%d%s", store.TempPrefix, w.nonce, w.keys, store.TempSuffix)
}

func (w *writer) fullKey(key string) string { return wire.Folder(w.cfg.Location.Path) + key }

// wrote notes the result of a request that creates key. After a timeout, the key may exist too.
func (w *writer) wrote(key string, err error) {
	if err == nil || store.ClassOf(err).MayPass() {
		w.written, w.wroteAny = append(w.written, key), true
	}
}

// testPut writes an object and reads it back. It reports whether the write succeeded.
func (w *writer) testPut(ctx context.Context) bool {
	if ctx.Err() != nil {
		return false
	}
	key := w.newKey()
	err := w.call(ctx, func(ctx context.Context) error {
		_, err := w.store.Put(ctx, key, body(), store.PutOptions{})
		return err
	})
	w.wrote(key, err)
	if !w.record(ctx, Write, err, message.New("probe.wrote", "wrote %s", display.Printable(w.fullKey(key)))) {
		if ctx.Err() == nil {
			w.skip(message.New("probe.check_failed", "the %s check failed", Write), Multipart, ListUploads, AbortUpload, Delete)
		}
		return false
	}
	err = w.call(ctx, func(ctx context.Context) error {
		got, o, err := read(ctx, w.store, key, int64(len(content)))
		w.probeObject = o
		if err == nil && !bytes.Equal(got, []byte(content)) {
			err = errors.New("the content differs from what was written")
		}
		return err
	})
	w.record(ctx, Read, err, message.New("probe.read_back", "read the test object back"))
	return true
}

// upload is a multipart upload with at most one part.
type upload struct {
	to      store.MultipartUploader
	key, id string
	opts    store.PutOptions
	parts   []store.Part
}

// testUploads completes one multipart upload and aborts another.
func (w *writer) testUploads(ctx context.Context) {
	to, ok := w.store.(store.MultipartUploader)
	if !ok {
		w.skip(message.New("probe.parts_unused", "this store does not use multipart uploads"), Multipart, ListUploads, AbortUpload)
		return
	}
	u, err := w.startUpload(ctx, to)
	if errors.Is(err, store.ErrNoParts) {
		w.set(Multipart, Warning, message.Stored(store.ErrNoParts.Error()), nil)
		w.skip(message.New("probe.parts_unsupported", "the server does not support multipart uploads"), ListUploads, AbortUpload)
		return
	}
	if err == nil {
		w.testListing(ctx, u)
		err = w.complete(ctx, u)
	}
	if w.record(ctx, Multipart, err, message.New("probe.uploaded", "completed an upload with one part")) {
		u, err = w.startUpload(ctx, to)
	}
	if u.id == "" {
		if w.checks[Multipart].Status == Passed {
			w.record(ctx, AbortUpload, err, nil)
		}
		return
	}
	w.testAbort(context.WithoutCancel(ctx), u)
}

// startUpload creates an upload and sends its part. The upload's ID is set if it was created.
func (w *writer) startUpload(ctx context.Context, to store.MultipartUploader) (*upload, error) {
	smallest, _, _ := to.PartLimits()
	size := int64(len(content))
	u := &upload{to: to, key: w.newKey(), opts: store.PutOptions{Size: size, PartSize: max(smallest, size)}}
	if err := ctx.Err(); err != nil {
		return u, err
	}
	// An upload cannot be aborted without its ID, so wait for the response even if ctx is canceled.
	err := w.call(context.WithoutCancel(ctx), func(ctx context.Context) (err error) {
		u.id, err = to.CreateUpload(ctx, u.key, u.opts)
		return err
	})
	if err != nil {
		if store.ClassOf(err).MayPass() {
			w.left = append(w.left, "possibly an unfinished upload for "+w.fullKey(u.key))
		}
		return u, err
	}
	return u, w.call(ctx, func(ctx context.Context) error {
		part, err := to.UploadPart(ctx, u.key, u.id, 1, body())
		if err == nil {
			u.parts = []store.Part{part}
		}
		return err
	})
}

// testListing lists an upload. Jobs work on a server that lacks these calls.
func (w *writer) testListing(ctx context.Context, u *upload) {
	err := w.call(ctx, u.list)
	if store.ClassOf(err) == store.Permanent {
		cause, _ := describe(err)
		w.set(ListUploads, Warning, message.New("probe.no_resume", "jobs may start an interrupted upload over: %s", cause), nil)
		return
	}
	w.record(ctx, ListUploads, err, message.New("probe.allowed", "allowed"))
}

// list makes the two requests with which a job resumes an upload.
func (u *upload) list(ctx context.Context) error {
	if _, err := u.to.ListUploads(ctx, u.key); err != nil {
		return err
	}
	_, err := u.to.ListParts(ctx, u.key, u.id)
	return err
}

func (w *writer) complete(ctx context.Context, u *upload) error {
	err := w.call(ctx, func(ctx context.Context) error {
		_, err := u.to.CompleteUpload(ctx, u.key, u.id, u.parts, u.opts)
		return err
	})
	w.wrote(u.key, err)
	return err
}

// testAbort aborts an upload. If that fails, it completes the upload, so that it can be deleted.
func (w *writer) testAbort(ctx context.Context, u *upload) {
	err := w.call(ctx, func(ctx context.Context) error { return u.to.AbortUpload(ctx, u.key, u.id) })
	if !w.record(ctx, AbortUpload, err, message.New("probe.allowed", "allowed")) && (u.parts == nil || w.complete(ctx, u) != nil) {
		w.left = append(w.left, "an unfinished upload for "+w.fullKey(u.key))
	}
}

// testDelete deletes every object that the test may have written.
func (w *writer) testDelete(ctx context.Context) {
	if len(w.written) == 0 {
		return
	}
	var failure error
	w.versioned = w.checks[Write].Status == Passed && w.features(ctx)&store.FeatureVersions != 0
	hasVersions, kept := w.versioned || w.probeObject.Features&store.FeatureVersions != 0, false
	for _, key := range slices.Compact(w.written) {
		if err := w.call(ctx, func(ctx context.Context) error { return w.store.Delete(ctx, key) }); err != nil {
			failure = err
			w.left = append(w.left, "the object "+w.fullKey(key))
		} else if hasVersions {
			err := w.call(ctx, func(ctx context.Context) error { return versions.RemoveTemporary(ctx, w.store, key) })
			kept = kept || err != nil
		}
	}
	w.keptVersions = kept
	if w.checks[Write].Status != Passed {
		return // deleting a key that may not exist proves nothing
	}
	w.record(ctx, Delete, failure, message.New("probe.deleted", "deleted the test objects"))
}

// features returns the features of the bucket, as far as the credentials may read them.
func (w *writer) features(ctx context.Context) store.Features {
	inspector, ok := w.store.(store.BucketInspector)
	if !ok {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()
	found, _ := inspector.BucketFeatures(ctx)
	return found
}
