package objectcopy

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxRounds is the maximum number of attempts in each of three cases: the source changes during the
// copy, the condition of a write fails, or a multipart upload has to start over.
const maxRounds = 3

// Request says which object to copy, and what this copy may or must do. Only Source is required.
type Request struct {
	Source *store.Object // the version that was listed; its Key is the destination key
	// Existing is the object that was seen at the destination, or nil. The write is conditional on it.
	Existing *store.Object
	// Listed is enforced if the source is a store.Fetcher, whose response may describe another version.
	Listed Listed

	// Replacer, if not nil, decides whether an object at the destination may be overwritten. It is asked
	// whenever a write's condition fails.
	Replacer Replacer
	// LookFirst makes the Replacer examine the key before the source is read, because the listing may be
	// hours old. LookLast repeats that just before the write becomes visible, for a server that may ignore
	// the condition.
	LookFirst, LookLast bool

	// Rewrite is set if the object is written only to get the values that the job requests.
	Rewrite *properties.Rewrite
	// Link is set if the source is a file whose hard links are preserved.
	Link *hardlink.Turn
	// MayRename allows the copy to write nothing if the destination could rename the file later.
	MayRename bool
	// MayDefer allows the copy to return a Deferred instead of writing a small new file.
	MayDefer bool
	// WasChanging is set if an earlier copy of the object has failed because it kept changing.
	WasChanging bool
	// NoServerSide is Options.NoServerSideCopy for this copy.
	NoServerSide bool

	Progress  Progress          // nil if progress is not tracked
	Sharer    Sharer            // nil if no other node may send parts
	EarlyRead *EarlyRead        // a read that may be of this object; may be nil
	Waiter    store.FlushWaiter // nil if the object keeps its concurrency permit until it is finished
}

// Progress receives the progress of one object. It must be safe for concurrent use.
type Progress interface {
	// Add records bytes that were transferred (worked) or uploaded earlier (kept). worked is negative for
	// bytes that have to be sent again. Add returns the transferred bytes that it has counted.
	Add(worked, kept int64) int64
	// Restart resets the progress to zero.
	Restart()
}

type noProgress struct{}

func (noProgress) Add(_, _ int64) int64 { return 0 }
func (noProgress) Restart()             {}

// Copy copies one object and verifies the copy. The caller must hold one of Node.Slots. After an error of
// class Canceled, the object is not settled and its upload is left open for the next owner.
//
// If Request.MayDefer is set, Copy may return a Deferred instead of a Result.
func Copy(ctx context.Context, env Env, req Request) (Result, *Deferred) {
	c := newCopier(env, req)
	if req.Replacer != nil {
		if err := c.beginReplacing(ctx, req); err != nil {
			return c.result(err), nil
		}
	}
	err := c.copy(ctx)
	if c.deferred != nil {
		c.deferred.copier = c // The copier that has deferred the write is a view with another client.
		return Result{}, c.deferred
	}
	return c.finalResult(ctx, err), nil
}

// copier copies one object. It chooses the copy method and performs the write. Its source field
// reads and confirms the content, meta builds the metadata, and verifier checks the result.
type copier struct {
	*Env
	*copyState
	source   sourceReader
	meta     *metadataBuilder
	verifier verifier
}

// copyState is the per-object state shared by the components of a copier.
type copyState struct {
	key string // the destination key
	// src is the source version being copied. Its Meta and Sums are filled in when it is opened.
	src        store.Object
	cond       store.Condition // the condition of the next write
	serverSide bool            // a server-side copy is possible, and has not been rejected
	form       copyForm
	resumed    bool         // the inherited upload for this key, if any, has been handled
	unlisted   bool         // the destination denies listing uploads, so parts from other nodes could not be confirmed
	sent       atomic.Int64 // bytes sent, including failed attempts
	attempts   atomic.Int64
	res        Result

	oneVersion bool      // see Approval.OneVersion
	deferred   *Deferred // set once the write has been left to a bundle

	// guard, if not nil, checks the destination just before a write becomes visible.
	guard func(context.Context) error

	// These fields come from the Request.
	listed              Listed
	progress            Progress
	sharer              Sharer
	link                *hardlink.Turn
	earlyRead           *EarlyRead
	waiter              store.FlushWaiter
	mayRename, mayDefer bool
}

// newCopier prepares a copy. It leaves the request's Replacer to beginReplacing.
func newCopier(env Env, req Request) *copier {
	all := &struct { // allocate all components together, once per object
		env         Env
		state       copyState
		source      sourceState
		destination destinationState
		meta        metadataBuilder
		copier      copier
	}{env: env, state: copyState{
		key: req.Source.Key, src: *req.Source, listed: req.Listed,
		progress: req.Progress, sharer: req.Sharer, link: req.Link, earlyRead: req.EarlyRead, waiter: req.Waiter,
		mayRename: req.MayRename, mayDefer: req.MayDefer,
	}}
	e, state := &all.env, &all.state
	state.cond = e.conditionOn(req.Existing)
	state.serverSide = !req.NoServerSide && e.Options.CopiesServerSide()
	state.form.learned = &e.Learned.rejections
	all.source.changes.grew = req.WasChanging
	if req.Progress == nil {
		state.progress = noProgress{}
	}
	if req.Existing != nil {
		all.destination.previousETag = req.Existing.ETag
	}
	all.meta = metadataBuilder{Env: e, copyState: state, source: &all.source, rewrite: req.Rewrite}
	all.copier = copier{e, state, sourceReader{e, state, &all.source}, &all.meta, verifier{e, state, &all.destination}}
	return &all.copier
}

// with returns a view of the same copy that uses another client.
func (c *copier) with(requests request.Client) *copier {
	view := *c
	view.Env = c.Env.with(requests)
	view.source.Env, view.verifier.Env = view.Env, view.Env
	return &view
}

// copy calls run and, if that fails, deletes any corrupt object that it wrote.
func (c *copier) copy(ctx context.Context) error {
	err := c.run(ctx)
	if err == nil {
		err = c.verifier.checkSpelling(ctx, c.key) // The other key may have been new too.
	}
	if err == nil {
		c.res.Lost = append(c.res.Lost, c.tagsLostByStreaming(ctx)...)
		c.checkStoredMetadata(ctx, c.Env)
	} else if !request.IsAborted(err) {
		err = c.verifier.discardDamaged(ctx, err)
	}
	return err
}

// run copies the object, starting over if the source changes.
func (c *copier) run(ctx context.Context) error {
	if err := c.verifier.checkAlias(ctx); err != nil {
		return err
	}
	for round := 1; ; round++ {
		failure := c.copyRound(ctx)
		if !mayCopyNextVersion(failure, round, c.oneVersion) {
			return failure
		}
		if err := c.source.nextVersion(ctx, failure, round); err != nil {
			return err
		}
	}
}

// copyRound copies one version of the source.
func (c *copier) copyRound(ctx context.Context) error {
	if c.downloads() {
		return c.copyDownload(ctx)
	}
	if err := c.source.prepareRound(ctx); err != nil {
		return err
	}
	return c.copyVersion(ctx)
}

// copyVersion copies the current version of the source. It tries again if another client changes
// the destination in the meantime, or if the stored content differs from the data sent.
func (c *copier) copyVersion(ctx context.Context) error {
	for try := 1; ; try++ {
		c.verifier.reset()
		err := c.write(ctx)
		if err == nil || c.verifier.contentDecides(err) {
			err = c.verifier.checkContent(ctx, err)
		}
		if err == nil {
			return c.restrictAfterWrite(ctx)
		}
		if mayWriteAgain(err, try) {
			c.Requests.CountRetry(err)
			continue
		}
		if !mayRenewCondition(err, try) {
			return err
		}
		switch arrived, err := c.verifier.renewCondition(ctx); {
		case err != nil:
			return err
		case arrived: // Another client may have written it.
			return c.restrictFound(ctx)
		}
	}
}

// checkGuard runs the copy's guard, if it has one.
func (c *copyState) checkGuard(ctx context.Context) error {
	if c.guard == nil {
		return nil
	}
	return c.guard(ctx)
}

// replaces reports whether the next write overwrites an object.
func (c *copyState) replaces() bool { return !c.cond.Absent }

// changedError returns the error for a source object that changed during the copy.
func (c *copyState) changedError(err error) error {
	return sourceErr(&store.Error{Op: "read", Key: c.key, Class: store.Changed, Err: fmt.Errorf("the object changed: %w", err)})
}

// countSent records that n bytes were sent to the destination.
func (c *copyState) countSent(n int) {
	c.sent.Add(int64(n))
	c.progress.Add(int64(n), 0)
}
