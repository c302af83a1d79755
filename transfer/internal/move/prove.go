package move

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/internal/leaf/stack"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// prove returns nil if dst is a complete and durable copy of src. dst is nil if the copy was
// delivered, and is gone. prove adds the evidence to the record. The checks that read no content
// come first.
func (m *mover) prove(ctx context.Context, src, dst *store.Object, details *store.Metadata) error {
	if dst == nil && src.Kind == store.KindObject && m.env.Fingerprint(src, details) != m.copied.Fingerprint {
		return errSourceChanged
	}
	if err := m.checkProperties(ctx, src, dst); err != nil {
		return err
	}
	if err := m.checkContent(ctx, src, dst); err != nil {
		return err
	}
	if src.Kind == store.KindSymlink {
		m.result.SetLinkTarget(src.Target)
		m.result.Sums = m.copied.Sums
	}
	if dst == nil {
		return nil
	}
	m.result.ETag, m.result.StoredAt = dst.ETag, storedAt(dst)
	return m.makeDurable(ctx, dst)
}

// checkProperties returns an error if the copy lacks a property whose loss the job does not accept.
func (m *mover) checkProperties(ctx context.Context, src, dst *store.Object) error {
	lost, err := m.env.Losses(ctx, src, dst)
	if err != nil {
		return fmt.Errorf("compare the properties: %w", err)
	}
	if keptUnknownHeaders(m.copied) {
		lost = slices.DeleteFunc(lost, isUnknownHeader)
	}
	lost = record.MergeLosses(lost, m.hidden)
	all := slices.Concat(lost, m.copied.Lost)
	if slices.ContainsFunc(all, isTypeLoss) && m.env.InfersType(ctx, src) {
		all, lost = slices.DeleteFunc(all, isTypeLoss), slices.DeleteFunc(lost, isTypeLoss)
	}
	if len(m.copied.Lost) == 0 { // Otherwise the object already counts as lossy.
		m.result.Lost = lost
	}
	rejected := m.Options.Rejected(all)
	if len(rejected) == 0 {
		return nil
	}
	// An object that the job has not written may be no copy at all, and then has to be replaced.
	isForeign := m.copied.Outcome == record.Skipped || m.copied.How == HowRenamed
	if isForeign && slices.Contains(record.LossKinds(rejected), "mtime") {
		if err := m.checkContent(ctx, src, dst); err != nil {
			return err
		}
	}
	return &refusal{text: m.Options.lossText(rejected)}
}

// isTypeLoss reports whether a line of Record.Lost refers to the Content-Type.
func isTypeLoss(line string) bool {
	return strings.HasPrefix(line, store.Loss{What: "header", Name: "Content-Type"}.String())
}

// checkContent returns an error unless a checksum or the content itself shows that the objects are
// equal.
func (m *mover) checkContent(ctx context.Context, src, dst *store.Object) error {
	if !hasContentToCompare(src, dst) {
		return nil
	}
	r, wasRead := m.copied, m.wasRead(src)
	written := dst == nil || r.Fingerprint != "" && m.isRecordedCopy(dst)
	if written && wasRead && src.Kind == store.KindObject {
		m.noteRecorded()
		m.result.Sums = src.Sums.Merge(store.SumsOfHex(r.Sums)).Hex()
		return nil
	}
	// What the copy has verified on one side saves reading that side again.
	from, to := *src, *cmp.Or(dst, &store.Object{Key: m.key, Size: r.Size, ETag: r.ETag})
	if wasRead {
		from.Sums = from.Sums.Merge(store.SumsOfHex(r.Sums))
	}
	if written {
		to.Sums = to.Sums.Merge(store.SumsOfHex(r.Sums))
	}
	found, err := m.env.CompareContent(ctx, &from, &to)
	if err == nil && !found.Equal && mayDifferOnlyInSums(from.Sums, to.Sums, dst != nil) {
		from.Sums, to.Sums = store.Checksums{}, store.Checksums{}
		found, err = m.env.CompareContent(ctx, &from, &to)
	}
	switch {
	case err != nil:
		return fmt.Errorf("compare the content: %w", err)
	case !found.Equal && dst == nil:
		return errSourceChanged
	case !found.Equal:
		return errDiffers
	}
	m.result.Sent = found.By
	if sums := from.Sums.Merge(found.Sums).Hex(); len(sums) > 0 {
		m.result.Sums = sums
	}
	return nil
}

// hasContentToCompare reports whether the content of src could differ from that of its copy dst,
// which is nil if it was delivered and is gone.
func hasContentToCompare(src, dst *store.Object) bool {
	if dst == nil {
		return src.Kind == store.KindObject // A symbolic link cannot change within one version.
	}
	return src.Kind != store.KindDir || dst.Kind != store.KindDir
}

// mayDifferOnlyInSums reports whether reading both objects could still show them to be equal, after a
// comparison with these checksums has not. Some ETags only look like checksums.
func mayDifferOnlyInSums(src, dst store.Checksums, copyExists bool) bool {
	return copyExists && (src != store.Checksums{} || dst != store.Checksums{})
}

// wasFlushed reports whether the job wrote dst and flushed it before it committed r.
func wasFlushed(r *record.Record, dst *store.Object) bool {
	switch {
	case r.Outcome != record.Copied, r.Recovered: // The task found the object, and did not write it.
		return false
	case r.How == HowRenamed: // The record precedes the file's arrival.
		return false
	}
	return r.StoredAt.Equal(storedAt(dst))
}

// makeDurable flushes a copy, unless the job has already done that.
func (m *mover) makeDurable(ctx context.Context, dst *store.Object) error {
	if wasFlushed(m.copied, dst) {
		return nil
	}
	// The content and the name may become durable in any order, so one flush of the disk can serve both.
	var flushes errgroup.Group
	if files, ok := m.destination.Raw.(store.FileSyncer); ok && dst.Kind == store.KindObject {
		flushes.Go(func() (err error) {
			stack.GrowForCall()
			defer store.Recover(&err)
			return m.destination.Call(ctx, request.OpFlush, func(ctx context.Context) error { return files.SyncFile(ctx, m.key) })
		})
	}
	nameErr := m.destination.Flush(ctx, []string{m.key})
	if err := cmp.Or(flushes.Wait(), nameErr); err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	return nil
}

// storedAt returns the value of Record.StoredAt for a destination object.
func storedAt(o *store.Object) time.Time {
	if o.Written.IsZero() {
		return record.ValidTime(o.ModTime).UTC()
	}
	return record.ValidTime(o.Written).UTC()
}

// parent returns the directory that contains key, which is "" or ends in "/".
func parent(key string) string {
	return key[:strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1]
}
