package objectcopy

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// stampMark separates the source version from the suffixes that uploadVersion appends.
const stampMark = " @"

// headersMark precedes the digest of an upload's headers at the end of its version string.
const headersMark = stampMark + "headers "

// uploadVersion returns the version string to record for a new upload. While the cluster has nodes
// without checkpoint support, it returns only the source version, because those nodes would treat a
// suffix as a different version.
func (m *multipart) uploadVersion() string {
	if d := m.source.download; d != nil { // Only its content identifies a download.
		return fmt.Sprintf("download-%x", d.held.md5)
	}
	if m.checkpointCommitter() == nil {
		return store.VersionOf(&m.src)
	}
	return m.contentVersion() + headersMark + m.headersDigest()
}

// headersDigest returns a digest of the properties that are fixed when an upload is created:
// headers, metadata, tags, ACL, storage class and encryption. These can change without affecting
// the ETag, either at the source or because the job was edited. Values that may differ on every
// attempt are omitted, or the upload would restart forever.
func (m *multipart) headersDigest() string {
	meta := m.opts.Meta
	// each process rediscovers which classes the destination rejects
	meta.Class = m.meta.sourceMetadata().Class
	if m.Options.Source.Abilities().Scheme == store.ListScheme {
		meta = store.Metadata{} // web servers compute headers such as Expires for each response
	}
	fixed := []any{meta, m.Options.Metadata, m.Options.Keep.Class}
	if options := store.WritePolicyOf(m.Options.Destination).Options; options != (store.WriteOptions{}) {
		fixed = append(fixed, options)
	}
	if m.opts.Secret != "" { // The digest is stored, and must not help to guess the secret.
		fixed = append(fixed, "secret")
	}
	text, _ := json.Marshal(fixed) // strings and numbers always encode
	sum := sha256.Sum256(text)
	return fmt.Sprintf("%x", sum[:8])
}

// clockTolerance is how far this machine's clock may be ahead of the store's. S3 rejects requests
// with a larger offset (https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html,
// RequestTimeTooSkewed).
const clockTolerance = 15 * time.Minute

// begin resumes the upload that a previous owner recorded, or starts a new one. found is true if
// the destination already has the object, because the previous owner completed the upload but did
// not record that.
func (m *multipart) begin(ctx context.Context) (found bool, err error) {
	m.id = ""
	resumed := false
	if prev := m.takeCommitted(); prev != nil {
		resumed, found, err = m.takeOver(ctx, prev)
	}
	m.res.inherited = resumed
	if err != nil || resumed || found {
		return found, err
	}
	plan, err := m.planNew()
	if err != nil {
		return false, err
	}
	m.layOut(plan)
	return false, m.create(ctx)
}

// takeCommitted returns the task's inherited upload for this key. It returns nil if there is none,
// and on every call after the first.
func (m *multipart) takeCommitted() *uploadstate.Upload {
	if m.resumed {
		return nil
	}
	m.resumed = true
	for i := range m.Inherited {
		if u := &m.Inherited[i]; u.Key == m.key {
			return u
		}
	}
	return nil
}

// takeOver resumes a previous owner's upload if it is for the version being copied, and aborts it
// otherwise.
func (m *multipart) takeOver(ctx context.Context, prev *uploadstate.Upload) (resumed, found bool, err error) {
	if prev.ID == "" {
		return false, false, m.abortPlanned(ctx, prev)
	}
	fresh, _ := m.planNew() // The plan is zero if a new upload would have too many parts.
	if !mayKeepPartSize(prev.PartSize, m.src.Size, fresh.part, m.partBounds(m.uploader)) {
		return false, false, m.abandon(ctx, prev.ID)
	}
	plan := cutParts(m.src.Size, prev.PartSize)
	plan.sameParts = fresh.sameParts && fresh.part == plan.part
	m.layOut(plan)
	if !m.mayResume(prev.Version) {
		return false, false, m.abandon(ctx, prev.ID)
	}
	if resumed, err = m.resume(ctx, prev); err != nil || resumed {
		return resumed, false, err
	}
	if found, err = m.verifier.renewCondition(ctx); err != nil {
		return false, false, err
	}
	return false, found, m.forgetUpload(ctx)
}

// create starts an upload. It first commits the list of uploads already open at the key, and
// commits the new ID before any part is sent. The next owner can therefore always distinguish this
// upload from those of other clients.
func (m *multipart) create(ctx context.Context) error {
	u := uploadstate.Upload{Key: m.key, Version: m.uploadVersion(), PartSize: m.plan.part}
	timed := make(chan error, 1) // The time and the list may be read in either order.
	go func() {
		timed <- store.CatchPanic(func() error {
			u.Planned = m.destinationTime(ctx)
			return nil
		})
	}()
	open, err := m.Requests.Destination().ListUploads(ctx, m.key)
	if panicked := <-timed; panicked != nil {
		return panicked
	}
	if uploadstate.CannotList(err) {
		// Other clients' uploads are unknown, so no upload may ever count as an orphan of this plan.
		u.Planned, m.unlisted, err = u.Planned.AddDate(100, 0, 0), true, nil
	}
	if err != nil {
		return err
	}
	for _, o := range open {
		u.Known = append(u.Known, o.ID)
	}
	if err := m.Uploads.PlanUpload(ctx, u); err != nil {
		return fmt.Errorf("plan upload: %w", err)
	}
	if u.ID, err = m.createUpload(ctx, &u); err != nil {
		return err
	}
	m.id = u.ID
	if err := m.Uploads.OpenUpload(ctx, u); err != nil {
		return fmt.Errorf("open upload: %w", err)
	}
	return nil
}

// destinationTime returns the current time on the destination's clock. If that is unavailable, it
// returns a time that is certainly earlier, and Upload.Known alone identifies the uploads that were
// already open. It ignores errors, because the requests that follow will report them.
func (m *multipart) destinationTime(ctx context.Context) time.Time {
	now, err := m.Requests.Destination().Check(ctx)
	if err != nil || now.IsZero() {
		return m.Node.Now().Add(-clockTolerance)
	}
	return now
}

// createUpload creates the upload for a plan. A lost response leaves an orphaned upload, which is
// identified with the help of the plan and aborted before the next attempt.
func (m *multipart) createUpload(ctx context.Context, plan *uploadstate.Upload) (id string, err error) {
	failed := false
	err = m.Requests.Retry(ctx, func() (err error) {
		if failed {
			if err := m.abortOrphans(ctx, plan); err != nil {
				return err
			}
		}
		id, err = m.Requests.Destination().CreateUpload(ctx, m.key, m.opts)
		failed = err != nil
		return err
	})
	if err == nil || request.IsAborted(err) {
		return id, err
	}
	if !store.Retryable(err) { // the store definitely did not create the upload
		return "", errors.Join(err, m.forgetUpload(ctx))
	}
	return "", errors.Join(err, m.abortPlanned(ctx, plan))
}

// forgetUpload removes the upload from the task's replicated state.
func (m *multipart) forgetUpload(ctx context.Context) error {
	m.id = ""
	if err := m.Uploads.CloseUpload(ctx, m.key); err != nil {
		return fmt.Errorf("close upload: %w", err)
	}
	return nil
}

// resume adopts the parts that an existing upload holds. It returns false if the store no longer
// has the upload.
func (m *multipart) resume(ctx context.Context, prev *uploadstate.Upload) (bool, error) {
	listed, err := m.Requests.Destination().ListParts(ctx, m.key, prev.ID)
	if store.ClassOf(err) == store.NotFound {
		return false, nil
	}
	if uploadstate.CannotList(err) {
		m.Node.Log.Warn("cannot resume a multipart upload; starting it over",
			"job", m.Options.JobID, "task", m.TaskID, "key", m.key, "error", err)
		return false, m.abandon(ctx, prev.ID)
	}
	m.id = prev.ID // set even on error, so that the upload is aborted if the object fails
	if err != nil {
		return false, err
	}
	for _, p := range listed {
		if m.plan.includes(&p) {
			m.held[p.Number-1] = p
			m.set(p.Number-1, p.Number, partStarted)
		}
	}
	for _, sh := range prev.Shares {
		for i := max(sh.First, 0); i < min(sh.End, m.plan.n); i++ {
			m.held[i] = store.Part{}
		}
		m.set(sh.First, sh.End, partRemote)
	}
	m.trustHeld, m.inherited, m.inheritedShares = true, prev.Checkpoint, prev.Shares
	return true, nil
}
