package objectcopy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Result describes how one object was copied and verified.
type Result struct {
	Outcome     record.Outcome
	Err         error           // the cause, if Outcome is Failed or Changed, or a URL has vanished
	Moved       int64           // bytes sent to the destination, including failed attempts
	Source      store.Object    // the version that was copied
	Destination store.Object    // the written object, as the store acknowledged it
	Sums        store.Checksums // checksums of the bytes that passed through this node
	// SourceChecked names the checksum that was used to compare the data read with the source, and
	// SentChecked the one that was used to compare the data sent with the destination. Each is ""
	// if there was no such comparison.
	SourceChecked string
	SentChecked   string
	How           string // put, stream, multipart, ranged, reflink, server-side, move.HowRenamed or hardlink.How
	Parts         int
	Attempts      int
	// Found is true if a conditional write failed because the destination already had an equal
	// object, so nothing was written.
	Found bool
	// Grew is true if the source was appended to while it was being read. The copy has the length
	// that the source had when it was opened.
	Grew bool
	// Lost lists the properties that should have been preserved but that the destination could not
	// store.
	Lost []store.Loss
	// Tags holds the source's tags if they were copied without a loss, and is nil otherwise. It is
	// empty if the source is known to have none.
	Tags map[string]string
	// Saved is the directory that holds the backup of the overwritten object, or "" if there is
	// none. The caller that has made the backup sets it.
	Saved string
	// Resumed is true if the copy was multipart, and so has handled any inherited upload for the key.
	Resumed bool
	// ETagMismatch is a record.ETagMismatchReason, or "" if no multipart ETag contradicted the data.
	ETagMismatch string
	// Note says what was checked of a URL that needed one whole GET, and is "" for an ordinary copy.
	Note string
	// SourceCtime is the ctime of the source file that was read, and SourceIdentity its
	// store.Object.Identity. Both are zero for other sources.
	SourceCtime    time.Time
	SourceIdentity int64
	// NoXattrs is set if the source file had no extended attributes or ACL at SourceCtime, and any later change gives
	// it another ctime.
	NoXattrs bool
	// Created and Fingerprint are set only for a move. They are the fields of record.Record that spare
	// the deletion of the source a second proof.
	Created     bool
	Fingerprint string

	inherited bool // an earlier owner began the upload, and so sent its metadata
}

// copiedTags returns Result.Tags for a copy that has succeeded.
func (c *copier) copiedTags(r *Result) map[string]string {
	switch {
	case !c.Options.Keep.Tags, c.meta.tagsDue: // They were not read.
		return nil
	case r.Found, r.inherited: // An earlier write has sent them, and they may have changed since.
		return nil
	case properties.HasLoss(r.Lost, properties.TagLoss):
		return nil
	case c.meta.details.Tags == nil:
		return map[string]string{}
	}
	return c.meta.details.Tags
}

// result returns the Result of a copy that ended with err.
func (c *copier) result(err error) Result {
	r := c.res
	r.Moved, r.Attempts = c.sent.Load(), int(c.attempts.Load())
	r.Resumed, r.SourceCtime, r.SourceIdentity = c.resumed, c.source.ctime, c.source.identity
	if r.Source.Key == "" {
		r.Source = c.src
	}
	r.setOutcome(err)
	if r.Outcome == record.Vanished && c.src.Origin != "" {
		r.Err = err // The record of a dead link has the status of the response.
	}
	if err != nil {
		return r
	}
	r.dropLossesOfCopiedHeaders(c.serverSide, c.Options.Requested)
	r.Lost = append(r.Lost, c.meta.lostOwner()...)
	r.Lost = append(r.Lost, c.meta.droppedOwner(c.source.rights)...)
	r.Lost = append(r.Lost, c.meta.lostTime(&r.Destination)...)
	r.Lost = append(r.Lost, c.meta.lostAccessTime(&r.Destination)...)
	r.Lost = append(r.Lost, c.Options.LostETag(&c.src, &r.Destination)...)
	r.Lost = append(r.Lost, c.Options.lostChecksum(&c.src, &r.Destination)...)
	r.Lost = append(r.Lost, c.meta.lostEncryption()...)
	r.Lost = append(r.Lost, c.meta.lostXattrs()...)
	// Put these losses first, because a record holds at most MaxLosses.
	r.Lost = append(c.lostFeatures(r.Lost), r.Lost...)
	r.Tags = c.copiedTags(&r)
	r.NoXattrs = c.source.provedNoXattrs
	c.Node.Meter.Objects.Add(1)
	if r.How == "server-side" {
		c.Node.Meter.ServerSide.Add(r.Source.Size)
	}
	return r
}

// finalResult is like result, but also completes the proof that a move needs, which may take a request.
func (c *copier) finalResult(ctx context.Context, err error) Result {
	r := c.result(err)
	if c.Options.Move != nil && ctx.Err() == nil {
		c.noteForMove(ctx, &r)
	}
	return r
}

// setOutcome sets the outcome of a copy that ended with err.
func (r *Result) setOutcome(err error) {
	refusal, refused := errors.AsType[*Refusal](err)
	switch {
	case err == nil:
		r.Outcome = record.Copied
	case request.IsAborted(err): // takes precedence over all other causes
		r.Outcome, r.Err = record.Failed, request.Canceled(err)
	case refused:
		r.Outcome, r.Err = record.Filtered, refusal
	case errors.Is(err, ErrEqual):
		r.Outcome, r.SentChecked = record.Skipped, record.CheckContent.Text()
	case errors.Is(err, handler.ErrVanished):
		r.Outcome = record.Vanished
	case store.ClassOf(err) == store.Changed:
		r.Outcome, r.Err = record.Changed, err
	default:
		r.Outcome, r.Err = record.Failed, err
	}
}

// dropLossesOfCopiedHeaders removes the losses of the headers that a server-side copy turns out to
// have. Kodo copies headers that no write can set.
func (r *Result) dropLossesOfCopiedHeaders(serverSide bool, requested *properties.Requested) {
	switch {
	case !serverSide, r.Destination.Meta == nil:
		return
	case requested != nil: // The header may have the requested value instead of the source's.
		return
	}
	properties.Each(r.Destination.Meta, func(what, name, _ string) {
		if what == "header" {
			r.Lost = slices.DeleteFunc(r.Lost, func(l store.Loss) bool { return isUnwritableHeader(l, name) })
		}
	})
}

// isUnwritableHeader reports whether l is the loss of the named header, and was only predicted. A
// header that the destination was seen to drop remains lost.
func isUnwritableHeader(l store.Loss, name string) bool {
	isThatHeader := l.What == "header" && l.Name == name
	return isThatHeader && l.Reason != reasonDropped
}

// mayCopyNextVersion reports whether a copy starts over with the source's current version after the
// given round, counted from 1, has ended with failure.
func mayCopyNextVersion(failure error, round int, oneVersion bool) bool {
	switch {
	case store.ClassOf(failure) != store.Changed:
		return false
	case oneVersion: // The object to be overwritten has no backup.
		return false
	case errors.Is(failure, errUnfinished): // The pass tries again at its end.
		return false
	}
	return round < maxRounds
}

// mayWriteAgain reports whether the given try, counted from 1, is repeated because reading the
// object back has shown that it is corrupt.
func mayWriteAgain(failure error, try int) bool {
	return errors.Is(failure, errContentDiffers) && try < maxRounds
}

// mayRenewCondition reports whether the given try, counted from 1, is followed by another Stat of the
// destination, because the condition of its write has failed.
func mayRenewCondition(failure error, try int) bool {
	return store.ClassOf(failure) == store.Precondition && try < maxRounds
}
