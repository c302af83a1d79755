// Package move deletes the source objects whose copies are proven.
//
// A move copies exactly as any other job does. The state machine then creates a task over each
// batch of committed records, and that task uses the [Handler] in this package. If the record shows
// a new and verified copy, the handler only checks that neither object has changed since. Any other
// copy is proven from the present state of both stores. Either can be repeated after a crash.
package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// AllLosses is the entry of Options.AcceptLoss that accepts every kind of loss.
const AllLosses = "all"

// The values of Options.EmptyDirs.
const (
	KeepEmptyDirs   = "keep"
	DeleteEmptyDirs = "delete"
)

// HandoffHint is the advice for a copy that has disappeared.
const HandoffHint = "; if an application takes the copies, use --handoff (move.handoff)"

// Options configures the deletion of source objects.
type Options struct {
	MinAge     time.Duration // how long an object must be unchanged before it is deleted
	AcceptLoss []string      // the values of record.LossKind that do not keep an object
	PruneDirs  bool          // remove the directories that moving has emptied
	EmptyDirs  string        // see fsm.MoveSpec
	Handoff    bool          // a verified write counts as delivery, even if the copy is gone
	From, To   string        // the two locations as BUCKET/PATH, which name the markers
	// Remedies holds the setting, as KEY=VALUE, with which another run would preserve a kind of loss.
	Remedies map[string]string
	// Forbids returns the reason why key must not be deleted now, or "". It may be nil.
	Forbids func(key string) string
	// MovedEarlier reports whether an earlier pass has moved key. It may be nil.
	MovedEarlier func(key string) bool
}

// timestampStep exceeds the resolution of file times. A second write within that time may leave
// them unchanged.
const timestampStep = 20 * time.Millisecond

// Due returns when the object of r is old enough, provided that it does not change. began is when
// the task began, and offset is the source's clock minus the local one.
func (o *Options) Due(r *record.Record, began time.Time, offset time.Duration) time.Time {
	changed := r.ModTime
	if r.SourceCtime.After(changed) {
		changed = r.SourceCtime
	}
	changed = changed.Add(-offset)
	if r.ModTime.IsZero() || changed.After(r.At) { // The object has been unchanged at least since its record.
		changed = r.At
	}
	if changed.After(began) { // The record comes from a node whose clock is ahead.
		changed = began
	}
	return changed.Add(max(o.MinAge, timestampStep))
}

// Rejected returns the lines of lost whose kinds the job does not accept.
func (o *Options) Rejected(lost []string) []string {
	return slices.DeleteFunc(slices.Clone(lost), func(line string) bool {
		// A destination that hides a header is trusted to have stored it.
		return strings.HasSuffix(line, ReasonUnconfirmed) || o.Accepts(record.LossKind(line))
	})
}

// Accepts reports whether the job accepts a kind of loss.
func (o *Options) Accepts(kind string) bool {
	if kind == store.LossUnknownHeader && o.Accepts("header") {
		return true
	}
	return slices.ContainsFunc(o.AcceptLoss, func(accepted string) bool {
		// Reports have both "xattr" and "xattrs".
		return accepted == AllLosses || strings.TrimSuffix(accepted, "s") == strings.TrimSuffix(kind, "s")
	})
}

// Env is the part of the engine that a move needs.
type Env interface {
	handler.Env
	// Find returns the object that a listing of s would show for key, or nil if there is none.
	Find(ctx context.Context, s request.Store, key string) (*store.Object, error)
	// Losses returns the properties of src that dst lacks, as lines for Record.Lost. If dst is nil, it
	// returns those that a new copy would lack.
	Losses(ctx context.Context, src, dst *store.Object) ([]string, error)
	// ReadDetails returns the source object's properties that a Stat omits: its ACL if the job
	// preserves that, and its tags, unless tagged is false and a Stat would show any. It makes one
	// attempt, and omits what the credentials may not read. hidden holds the loss of tags that cannot be
	// read, which no comparison of the two objects shows.
	ReadDetails(ctx context.Context, source request.Store, key string, tagged bool) (
		details store.Metadata, hidden []store.Loss, err error)
	// LostAnnotations returns a loss if the source object has annotations, or if they cannot be listed.
	// It makes one attempt.
	LostAnnotations(ctx context.Context, source request.Store, key string) ([]store.Loss, error)
	// RestrictCopy makes one attempt to give the copy of key the restriction that its source now has, such
	// as a private ACL. It returns an error if the copy may remain more open. It is called just before the
	// last Stat of the source with now == nil, and again with its result, which shows some restrictions.
	RestrictCopy(ctx context.Context, c request.Client, key string, now *store.Object) error
	// Fingerprint returns the Record.Fingerprint that a copy of src would get.
	Fingerprint(src *store.Object, details *store.Metadata) string
	// InfersType reports whether the copy is a file whose upload would get the Content-Type of src.
	InfersType(ctx context.Context, src *store.Object) bool
	// SourceKeepsVersions reports whether the source is known to have versioning.
	SourceKeepsVersions(ctx context.Context) bool
	// Copy copies a file whose key was free at the destination.
	Copy(ctx context.Context, src *store.Object) error

	// Once returns the result of test, which it calls once per pass and name unless that fails.
	Once(ctx context.Context, name string, test func() (bool, error)) (bool, error)
	// OverlapIsVisible reports whether the locations name the same storage, so that the job's keys
	// have already been kept apart.
	OverlapIsVisible() bool
	// Probe reports whether an object that it writes to a directory of the destination appears in one
	// of the source's directories at. Each is "" or ends in "/".
	Probe(ctx context.Context, dir string, at []string) (bool, error)
	// CanRemoveTemp reports whether a temporary object at the destination could be removed without a
	// trace. sample is the key of any object there.
	CanRemoveTemp(ctx context.Context, sample string) (bool, error)
	// PutTemp writes a temporary object to the destination, with retries.
	PutTemp(ctx context.Context, key string, condition store.Condition) error
	// RemoveTemp deletes a temporary object with its versions, even after the task has ended. It logs a
	// failure.
	RemoveTemp(key string)
}

// Rules describes a move and one of its tasks.
type Rules struct {
	Options      *Options
	Marker       *Marker
	Filter       *filter.Filter
	Now          func() time.Time
	SourceOffset time.Duration // the source's clock minus Now
	Skew         time.Duration // the destination's clock minus the source's
	Started      time.Time     // when the pass or the task for changed keys began, by the source's clock
	Takeover     bool          // the task had an earlier owner
	Restored     bool          // a lost cluster may have moved objects whose records this one lacks
	Listed       bool          // the job's keys come from a list
	Single       bool          // the source is one object
	Follower     bool          // the task's keys are changed keys
}

// Handler is the handler of a move task. Each of its keys gets the outcome Moved or Unmoved.
type Handler struct {
	Rules
	// Unpack returns the environment of a key, and the nominee that Task.Prepare has completed.
	Unpack func(handler.Key) (Env, *Nominee)
}

// Traits implements handler.Handler.
func (Handler) Traits() handler.Traits { return handler.Traits{NoContent: true} }

// NeedsWork implements handler.Handler.
func (Handler) NeedsWork(compare.Result) bool { return true }

// SettleListed implements handler.Handler.
func (Handler) SettleListed(_, _ *store.Object, _ compare.Result) *handler.Result { return nil }

// Handle implements handler.Handler.
func (h Handler) Handle(ctx context.Context, k handler.Key) (*handler.Result, error) {
	env, nominee := h.Unpack(k)
	result := &handler.Result{Record: env.Settle(k.Source(), record.Moved, "").Record}
	r, m := &result.Record, h.newMover(env, nominee.Record.RawKey())
	m.nominee, m.copied, m.result, m.renames = nominee, nominee.Record, r, nominee.Record.How == HowRenamed
	err := m.run(ctx)
	if err == nil && !m.stays {
		err = m.pruneParents(ctx)
	}
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case request.IsAborted(err):
		return nil, err
	case err == nil && m.stays:
		result.Counts.Stayed, r.Reason = 1, "the directory itself stays at the source"
		return result, nil
	case err == nil:
		result.Counts.Moved, result.Counts.BytesFreed = 1, r.Size
		return result, nil
	}
	r.Outcome, r.Class, r.Reason, result.Counts.Unmoved = record.Unmoved, string(store.ClassOf(err)), err.Error(), 1
	r.Lost = nil // The reason names them, and the object has not lost them yet.
	if why, ok := errors.AsType[*refusal](err); ok {
		r.Class = string(why.class)
	}
	switch {
	case m.Takeover && m.mayBeOnlyCopy(ctx):
		r.How = record.HowOnlyCopy
		r.Reason += "; the destination may have the only copy of the earlier version, which stays protected"
	case m.renames:
		r.Reason += "; the file was to be renamed, so the destination has no copy of it"
	}
	return result, nil
}

// mayBeOnlyCopy reports whether an earlier owner of the task may have finished moving the recorded
// version. Only the absence of its copy, or its presence at the source, rules that out.
func (m *mover) mayBeOnlyCopy(ctx context.Context) bool {
	was := m.copied
	if was.IsFolder() {
		return false
	}
	src, err := m.env.Find(ctx, m.source, m.key)
	if err == nil && m.isOriginal(src) {
		return false
	}
	dst, err := m.env.Find(ctx, m.destination, m.key)
	return err != nil || mayBeCopy(dst, was.Size)
}

// isOriginal reports whether src, which may be nil, is the very object that was copied. A new file
// may have the same size and time.
func (m *mover) isOriginal(src *store.Object) bool {
	if src == nil || !m.isCopiedVersion(src) {
		return false
	}
	inode := m.copied.SourceInode
	return inode == 0 || uint64(src.Identity) == inode //nolint:gosec // as in the record
}

// mayBeCopy reports whether dst, which may be nil, could be the copy of an object of the given size.
// A symbolic link has another size on a disk than in a bucket.
func mayBeCopy(dst *store.Object, size int64) bool {
	return dst != nil && (dst.Size == size || dst.Kind == store.KindSymlink)
}

// refusal is a reason to keep a source object.
type refusal struct {
	class store.Class // "" unless another attempt may succeed
	text  string
}

// Error implements error.
func (r *refusal) Error() string { return r.text }

var (
	errSourceChanged = &refusal{store.Changed, "the source object has changed since it was copied"}
	errCopyChanged   = &refusal{store.Changed, "the destination object changed after it was compared"}
	errNoCopy        = &refusal{store.Changed, "the copy is no longer at the destination" + HandoffHint}
	errBothGone      = &refusal{store.Changed, "neither side has the object now; look for an older version or another move"}
	errDiffers       = &refusal{store.Mismatch, "the destination object has different content; a job that overwrites objects copies it in its next pass"}
)

// mover moves one object.
type mover struct {
	Rules
	env                 Env
	source, destination request.Store
	key                 string
	nominee             *Nominee
	copied              *record.Record // the record that nominated the object
	result              *record.Record
	hidden              []string // the lines of the hidden losses that readDetails has found
	renames             bool     // the file has no copy, because it is to be renamed
	mayOverlap          bool     // the copy could be the source file under another name
	unthreatened        bool     // no late write threatens the content that the record describes
	sent                bool     // a request to delete the object has been sent
	stays               bool     // the object is a directory that is rightly left at the source
}

func (r Rules) newMover(env Env, key string) *mover {
	return &mover{Rules: r, env: env, source: env.Requests().Source(), destination: env.Requests().Destination(), key: key}
}

// maxProofs is how often an object is proven if one of the two changes meanwhile, as it does while
// another run of the move is at work.
const maxProofs = 3

// run returns nil if the source object is gone and its copy exists, or if it sets m.stays.
func (m *mover) run(ctx context.Context) error {
	if err := cmp.Or(m.checkAllowed(m.key), m.nominee.objection); err != nil {
		return err
	}
	if files, ok := m.source.Raw.(store.FileRemover); ok && m.Takeover && !m.copied.IsFolder() {
		if err := m.callSource(ctx, func(ctx context.Context) error { return files.RecoverFile(ctx, m.key) }); err != nil {
			return fmt.Errorf("source: %w", err)
		}
	}
	if m.Options.trusts(m.copied) {
		err := m.removeRecorded(ctx)
		if !isOutdated(err) && !errors.Is(err, errSourceChanged) && !errors.Is(err, errNoCopy) {
			return err
		}
	}
	for proofs := 1; ; proofs++ {
		if err := m.proveAndRemove(ctx); !isOutdated(err) || proofs == maxProofs {
			return err
		}
	}
}

// isOutdated reports whether a new proof may get past err.
func isOutdated(err error) bool {
	switch store.ClassOf(err) {
	case store.NotFound, store.Precondition, store.Changed:
		return true
	}
	return errors.Is(err, errCopyChanged)
}

// proveAndRemove examines both objects, and deletes the source object if the other is its copy.
func (m *mover) proveAndRemove(ctx context.Context) error {
	src, err := m.env.Find(ctx, m.source, m.key)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	dst, err := m.env.Find(ctx, m.destination, m.key)
	m.renames = m.renames && src != nil && dst == nil
	switch {
	case err != nil:
		return fmt.Errorf("destination: %w", err)
	case m.renames:
		return m.rename(ctx, src)
	case src == nil && (dst != nil || m.isDelivered()):
		return m.noteGone(ctx, dst)
	case src == nil:
		return errBothGone
	case dst == nil && !m.isDelivered():
		return errNoCopy
	}
	// This check comes first, because copying an object onto itself looks like a change of the source.
	if err := m.checkSeparate(ctx, src, dst); err != nil {
		return err
	}
	if m.unthreatened && hasETag(dst, m.copied.ETag) {
		m.nominee.unanswered = nil // The move itself has changed the file's ctime, by setting it aside.
	}
	if err := m.dropRejectedWrites(ctx, src); err != nil {
		return err
	}
	if err := m.checkSelected(src); err != nil {
		return err
	}
	if m.isDelivered() && isOnlyListed(dst, m.destination.Raw.Abilities()) {
		dst = nil
	}
	tagged := src.Features&store.FeatureTags != 0
	var details store.Metadata
	err = m.env.Requests().RetryRead(ctx, func() (err error) {
		details, err = m.readDetails(ctx, m.source, tagged)
		return err
	})
	if err != nil {
		return fmt.Errorf("compare the properties: %w", err)
	}
	if err := m.prove(ctx, src, dst, &details); err != nil {
		return err
	}
	if m.copied.IsFolder() {
		if err := m.removeFolder(ctx, src); err != nil || src.Kind == store.KindDir {
			return err
		}
	}
	return m.remove(ctx, expectation{
		file: src, tagged: tagged,
		isCopy: func(now *store.Object) bool { return dst == nil || sameVersion(dst, now) },
		checkSource: func(now *store.Object, nowDetails *store.Metadata) error {
			if !sameVersion(src, now) || !sameProperties(src, now, &details, nowDetails) {
				return errSourceChanged
			}
			return nil
		},
	})
}

// hasETag reports whether o, which may be nil, is known to have the given ETag.
func hasETag(o *store.Object, etag string) bool {
	return o != nil && o.ETag != "" && o.ETag == etag
}

// isOnlyListed reports whether o, which may be nil, comes from the listing of a bucket that denies
// reads. Its properties are then unknown.
func isOnlyListed(o *store.Object, in store.Capabilities) bool {
	return o != nil && o.Meta == nil && in.Metadata
}

// sameProperties compares the properties that can change while an object keeps its ETag and time.
func sameProperties(was, now *store.Object, wasDetails, nowDetails *store.Metadata) bool {
	return was.Features == now.Features && reflect.DeepEqual(was.Meta, now.Meta) &&
		reflect.DeepEqual(wasDetails, nowDetails)
}

// checkAllowed returns an error if the job's filter or the cluster does not allow the deletion of
// key.
func (r Rules) checkAllowed(key string) error {
	why := cmp.Or(r.Filter.KeyReason(key), r.Filter.KeepReason(key))
	if why == "" && r.Options.Forbids != nil {
		why = r.Options.Forbids(key)
	}
	if why != "" {
		return &refusal{text: why}
	}
	return nil
}

// checkSelected returns an error unless src is the version that was copied, the job still selects
// it, and no late write can replace its copy.
func (m *mover) checkSelected(src *store.Object) error {
	if !m.isCopiedVersion(src) {
		return errSourceChanged
	}
	// The object may have changed between the scan that selected it and its copy. A bucket's Stat omits
	// the fraction of a second that its listing may have.
	latest := *src
	if src.ModTime.Nanosecond() == 0 && !m.source.Raw.Abilities().KeepsModTime() {
		latest.ModTime = src.ModTime.Add(time.Second - 1)
	}
	if why := m.Filter.SourceReason(src); why != "" && src.Kind == store.KindObject && m.Filter.SourceReason(&latest) != "" {
		return &refusal{text: why}
	}
	return m.checkUnanswered(src)
}

// noteGone completes the record of an object that was deleted before this attempt. Only the
// evidence of its copy is left. dst is nil if an application has taken that.
func (m *mover) noteGone(ctx context.Context, dst *store.Object) error {
	m.noteRecorded()
	if dst != nil && dst.Kind == store.KindSymlink && m.result.Size == 0 {
		m.result.SetLinkTarget(dst.Target)
	}
	if !m.Takeover && !m.Restored && !m.sent {
		m.result.Reason = "it was already deleted from the source by another client"
		return nil
	}
	return m.checkDeletion(ctx, &store.Object{Key: m.key, ETag: m.copied.Version, ModTime: m.copied.ModTime})
}

// isCopiedVersion reports whether src is the version in the committed record.
func (m *mover) isCopiedVersion(src *store.Object) bool {
	was := m.copied
	switch {
	case src.Kind == store.KindDir:
		return true
	case src.Kind == store.KindSkipped, src.Size != was.Size:
		return false
	case src.ETag != "" && was.Version != "":
		return src.ETag == was.Version
	}
	return was.ModTime.IsZero() || compare.SameTime(src.ModTime, was.ModTime, compare.UnitOf(m.source.Raw))
}

// callSource changes the source, with retries, and only while the task has its lease.
func (m *mover) callSource(ctx context.Context, change func(context.Context) error) error {
	return m.env.Requests().Retry(ctx, func() error {
		if err := m.env.CheckLease(); err != nil {
			return err
		}
		return m.source.Call(ctx, request.OpDelete, change)
	})
}
