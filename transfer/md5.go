package transfer

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A job with RecordMD5 puts the MD5 of every copied or equal object in its record. An object that
// passes through the node in one piece is hashed on the way, and two stores often report the same
// MD5. Any other object is read for it. Later passes do not read an unchanged object again, because
// package ledger adds the earlier MD5 to its record.

const reasonContentDiffers = "the content differs at the destination"

// md5Handler adds the MD5 to the records of the embedded handler.
type md5Handler struct {
	objectHandler
	job *Job
}

// compareListed implements objectHandler. It leaves an equal object undecided if it has to be read.
func (h md5Handler) compareListed(src, dst *store.Object, failedClass string) compare.Result {
	v := h.objectHandler.compareListed(src, dst, failedClass)
	if v == compare.Equal && src.Kind != store.KindDir && h.job.knownMD5(src, dst) == "" && !h.hashedEarlier(src, dst) {
		return compare.Undecided
	}
	return v
}

// hashedEarlier reports whether the previous pass recorded the MD5 of the same two objects.
func (h md5Handler) hashedEarlier(src, dst *store.Object) bool {
	return !h.Traits().ReadOnly && h.job.untouched(src, dst)
}

// SettleListed implements handler.Handler.
func (h md5Handler) SettleListed(src, dst *store.Object, v compare.Result) *keyResult {
	done := h.objectHandler.SettleListed(src, dst, v)
	if done != nil && v == compare.Equal {
		h.job.noteKnownMD5(&done.Record, src, dst)
	}
	return done
}

// Handle implements handler.Handler.
func (h md5Handler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.objectHandler.Handle(ctx, k)
	if err != nil {
		return nil, err
	}
	it, w := itemOf(k)
	r := &done.Record
	if r.Outcome != record.Copied && r.Outcome != record.Skipped || it.src.Kind == store.KindDir || r.Sums["md5"] != "" {
		return done, nil
	}
	var sum string
	equal := true
	switch {
	case done.Wrote != nil:
		sum, err = w.md5OfCopy(ctx, it.src, done)
	case it.dst != nil && !r.Recovered && h.hashedEarlier(it.src, it.dst):
		sum = h.job.knownMD5(it.src, it.dst)
	default:
		sum, equal, err = w.md5OfExisting(ctx, it, done)
	}
	switch {
	case err != nil:
		failed, err := w.settleError(ctx, it.src, fmt.Errorf("compute the MD5: %w", err))
		if err == nil {
			failed.Counts.BytesMoved, failed.Record.Attempts = done.Counts.BytesMoved, r.Attempts
			failed.Record.Reason = record.WithSaved(failed.Record.Reason, r.SavedIn())
		}
		return failed, err
	case equal:
		setMD5(r, sum)
	case w.traits.ReadOnly:
		return w.fail(it.src, classDiffers, reasonContentDiffers), nil
	case h.job.Compare == "default" && it.verdict == compare.Equal: // Other rules accept such an object.
		it.verdict = compare.Differs
		if err := w.reserveInSlot(ctx, it); err != nil {
			return nil, err
		}
		return h.Handle(ctx, k)
	}
	return done, nil
}

// md5OfCopy returns the MD5 of an object that the task has just written. It reads the source if
// that is a file whose content is still the one that was sent, and otherwise the copy.
func (w *keyWorker) md5OfCopy(ctx context.Context, src *store.Object, done *keyResult) (string, error) {
	wrote := done.Wrote
	dst := &store.Object{Key: wrote.Key, Kind: wrote.Kind, Size: wrote.Size, ETag: wrote.ETag, Sums: wrote.Sums}
	if sum := w.job.knownMD5(src, dst); sum != "" || dst.Kind == store.KindDir || dst.Kind == store.KindSymlink {
		return sum, nil
	}
	contents, sent := w.contents(), store.SumsOfHex(done.Record.Sums)
	if w.job.Source.Abilities().HasCheapReads() && !sent.IsZero() {
		read, err := contents.ReadSums(ctx, w.requests.Source(), src, sent)
		if equal, _, _ := read.Match(sent); equal && err == nil || request.IsAborted(err) {
			return read.MD5, err
		}
	}
	read, err := contents.ReadBack(ctx, dst, sent)
	if store.IsDenied(err) || store.ClassOf(err) == store.Archived {
		read, err = contents.ReadSource(ctx, src, sent)
	}
	if equal, known, by := read.Match(sent); err == nil && known && !equal {
		err = proof.MismatchError(dst.Key, by, "the data sent", sent, "a second read", read)
	}
	return read.MD5, err
}

// md5OfExisting compares the content of an object that the task did not write with its source, and
// returns the MD5 if they are equal.
func (w *keyWorker) md5OfExisting(ctx context.Context, it *item, done *keyResult) (sum string, equal bool, err error) {
	if it.dst != nil {
		if sum := w.job.knownMD5(it.src, it.dst); sum != "" {
			return sum, true, nil
		}
	}
	src, err := w.StatSource(ctx, it.src)
	if err != nil {
		return "", false, err
	}
	dst, err := w.lookUp(ctx, it.key(), true)
	if err != nil {
		return "", false, err
	}
	if sum := w.job.knownMD5(&src, &dst); sum != "" {
		return sum, true, nil
	}
	if src.Size != dst.Size {
		return "", false, nil
	}
	dst.Key = it.key()
	src.Sums, dst.Sums = proof.Sums(w.job.Source, &src), proof.Sums(w.job.Destination, &dst)
	equal, check, err := w.contents().CompareBytes(ctx, &src, &dst)
	if r := &done.Record; equal && r.Recovered && r.Sent == "" {
		r.Sent, done.Counts.Verified = check.By, 1
	}
	return check.Sums.MD5, equal, err
}

// knownMD5 returns the MD5 of two equal objects if it is known without reading them, or "".
func (job *Job) knownMD5(src, dst *store.Object) string {
	switch {
	case src.Kind == store.KindDir || dst.Kind == store.KindDir:
		return ""
	case src.Kind == store.KindSymlink: // a link's content is its target
		return md5Of(src.Target)
	case dst.Kind == store.KindSymlink && dst.Target != "":
		return md5Of(dst.Target)
	case src.Size == 0 && dst.Size == 0:
		return md5Of("")
	}
	if sum := proof.Sums(job.Source, src).MD5; sum == proof.Sums(job.Destination, dst).MD5 {
		return sum
	}
	return ""
}

func md5Of(content string) string {
	sum := md5.Sum([]byte(content))
	return string(sum[:])
}

// noteKnownMD5 adds the result of knownMD5 to the record of two equal objects, if the job records
// MD5s.
func (job *Job) noteKnownMD5(r *record.Record, src, dst *store.Object) {
	if job.RecordMD5 && dst != nil {
		setMD5(r, job.knownMD5(src, dst))
	}
}

// setMD5 adds a raw MD5 to a record, unless it is "".
func setMD5(r *record.Record, sum string) {
	if sum == "" {
		return
	}
	if r.Sums == nil {
		r.Sums = map[string]string{}
	}
	r.Sums["md5"] = hex.EncodeToString([]byte(sum))
}
