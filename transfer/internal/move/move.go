// Package move deletes the source objects whose copies are proven.
//
// A move copies exactly as any other job does. The state machine then creates a task over each
// batch of committed records, and that task uses the [Handler] in this package. A record only
// nominates an object. The handler proves everything again from the present state of both stores,
// so it does not matter how the copy got there, or how often the task is repeated after a crash.
package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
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

// Options configures the deletion of source objects.
type Options struct {
	MinAge     time.Duration // how long an object must be unchanged before it is deleted
	AcceptLoss []string      // the values of record.LossKind that do not keep an object
	PruneDirs  bool          // remove the directories that moving has emptied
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
		return slices.ContainsFunc(o.AcceptLoss, func(accepted string) bool {
			// Reports have both "xattr" and "xattrs".
			return accepted == AllLosses || strings.TrimSuffix(accepted, "s") == strings.TrimSuffix(record.LossKind(line), "s")
		})
	})
}

// Nominates reports whether r describes a source object that may have a copy.
func Nominates(r *record.Record) bool {
	return r.Outcome == record.Copied || r.Outcome == record.Skipped
}

// Env is the part of the engine that a move needs.
type Env interface {
	handler.Env
	// Find returns the object that a listing of s would show for key, or nil if there is none.
	Find(ctx context.Context, s request.Store, key string) (*store.Object, error)
	// Losses returns the properties of src that dst lacks, as lines for Record.Lost.
	Losses(ctx context.Context, src, dst *store.Object) ([]string, error)
	// Version returns the Write.Version that a new copy of src would have.
	Version(ctx context.Context, src *store.Object) (string, error)
	// ReadDetails returns the source object's properties that a Stat omits: its tags, and its ACL if the job
	// preserves that. It makes one attempt, and omits what the credentials may not read.
	ReadDetails(ctx context.Context, source request.Store, key string) (store.Metadata, error)
	// InfersType reports whether dst is a file whose upload would get the Content-Type of src.
	InfersType(ctx context.Context, src, dst *store.Object) bool
	// SharesDirectory reports whether a directory of the destination, which is "" or ends in "/",
	// is part of the source under another name.
	SharesDirectory(ctx context.Context, dir string) (bool, error)
	// Nested reports whether the root of either side is inside the other under another name. key
	// is that of any source object.
	Nested(ctx context.Context, key string) (bool, error)
	// TakesClaims reports whether the copy dst gets a claim. It gets none if the claim might be locked
	// and no deletion can destroy dst. An error means that the source object must stay.
	TakesClaims(ctx context.Context, dst *store.Object) (bool, error)
	// CheckTempRemovable returns an error if the destination's temporary objects cannot be removed.
	CheckTempRemovable(ctx context.Context) error
	// MayLock reports whether the destination could lock a new object. Such a bucket keeps every version.
	MayLock(ctx context.Context) bool
	// Probe runs probe once per pass and name, with retries, on the key of a temporary object that it then
	// removes. An earlier attempt may have left that object.
	Probe(ctx context.Context, name string, probe func(key string) (bool, error)) (bool, error)
	// ClaimToken returns a text that no other job has, on any machine.
	ClaimToken() string
	// PutTemp writes a token to a temporary object at the destination, without retries.
	PutTemp(ctx context.Context, key, token string, condition store.Condition) error
	// RemoveTemp deletes that object with its versions, and logs a failure.
	RemoveTemp(ctx context.Context, key string) error
	// DeletesExpire reports whether the source is a store.ExpiringDeleter whose server lets requests expire.
	DeletesExpire(ctx context.Context) (bool, error)
	// SourceKeepsVersions reports whether the source is known to have versioning.
	SourceKeepsVersions(ctx context.Context) bool
}

// Handler is the handler of a move task. Each of its keys gets the outcome Moved or Unmoved.
type Handler struct {
	Options *Options
	Filter  *filter.Filter
	Now     func() time.Time // by the source's clock
	Began   time.Time        // when this run of the task began, by the same clock
	// Takeover is set if an earlier owner of the task may have begun to delete its objects.
	Takeover bool
	Intents  *Intents // shared by the keys of this run of the task
	// Unpack returns the environment of a key, and the committed record that nominated it.
	Unpack func(handler.Key) (Env, *record.Record)
}

// Traits implements handler.Handler.
func (Handler) Traits() handler.Traits { return handler.Traits{NoContent: true} }

// NeedsWork implements handler.Handler.
func (Handler) NeedsWork(compare.Result) bool { return true }

// SettleListed implements handler.Handler.
func (Handler) SettleListed(_, _ *store.Object, _ compare.Result) *handler.Result { return nil }

// Handle implements handler.Handler.
func (h Handler) Handle(ctx context.Context, k handler.Key) (*handler.Result, error) {
	env, copied := h.Unpack(k)
	result := &handler.Result{Record: env.Settle(k.Source(), record.Moved, "").Record}
	m := &mover{
		Handler: h, env: env, source: env.Requests().Source(), destination: env.Requests().Destination(),
		key: copied.RawKey(), copied: copied, result: &result.Record,
	}
	err := m.run(ctx)
	claimStays := m.releaseClaim(ctx)
	if err == nil && h.Options.PruneDirs {
		err = m.pruneParents(ctx)
	}
	r := &result.Record
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case request.IsAborted(err):
		return nil, err
	case err == nil:
		if claimStays {
			r.Reason = record.JoinReasons(r.Reason, reasonClaimStays)
		}
		result.Counts.Moved, result.Counts.BytesFreed = 1, r.Size
		return result, nil
	}
	r.Outcome, r.Class, r.Reason, result.Counts.Unmoved = record.Unmoved, string(store.ClassOf(err)), err.Error(), 1
	r.Lost = nil // The reason names them, and the object has not lost them yet.
	if why, ok := errors.AsType[*refusal](err); ok {
		r.Class = string(why.class)
	}
	return result, nil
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
	errNoCopy        = &refusal{store.Changed, "the copy is no longer at the destination"}
	errBothGone      = &refusal{store.Changed, "neither side has the object now; look for an older version or another move"}
	errSameObject    = &refusal{"", "the source and the destination overlap under another name"}
	errSameFile      = &refusal{"", "the source and the destination are the same file, through a link or a mount"}
	errDiffers       = &refusal{store.Mismatch, "the destination object has different content; a job that overwrites objects copies it in its next pass"}
)

// mover moves one object.
type mover struct {
	Handler
	env                 Env
	source, destination request.Store
	key                 string
	copied              *record.Record // the record that nominated the object
	result              *record.Record
	details             store.Metadata // the result of Env.ReadDetails before the proof
	claim               claimState
	mayBeDeleted        bool // the source object is gone, or a request to delete it has been sent
	expiring            bool // the requests to delete it expire
	unanswered          bool // such a request may still take effect
}

// run returns nil if the source object is gone and its copy exists.
func (m *mover) run(ctx context.Context) error {
	if err := m.checkAllowed(); err != nil {
		return err
	}
	if err := m.resume(ctx); err != nil {
		return err
	}
	src, err := m.env.Find(ctx, m.source, m.key)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	dst, err := m.env.Find(ctx, m.destination, m.key)
	switch {
	case err != nil:
		return fmt.Errorf("destination: %w", err)
	case dst == nil && src == nil:
		return errBothGone
	case dst == nil:
		return errNoCopy
	case src == nil:
		m.noteGone(dst)
		if !m.mayBeDeleted {
			return nil
		}
		return m.checkDeletion(ctx, &store.Object{Key: m.key, ETag: m.copied.Version, ModTime: m.copied.ModTime})
	}
	// This check comes first, because copying an object onto itself looks like a change of the source.
	if err := m.checkSeparate(ctx); err != nil {
		return err
	}
	if !m.isCopiedVersion(src) {
		return errSourceChanged
	}
	if why := m.excludeReason(*src); why != "" {
		return &refusal{text: why}
	}
	if err := m.prove(ctx, src, dst); err != nil {
		return err
	}
	if src.Kind == store.KindDir {
		gone, err := m.removeDirectory(ctx, src)
		if err == nil && !gone {
			m.result.Reason = "the directory itself stays at the source, because it is not empty"
		}
		return err
	}
	version := sync.OnceValues(func() (string, error) { return m.env.Version(ctx, src) })
	if threatened, err := m.Intents.Threaten(ctx, m.env, dst, version); threatened || err != nil {
		return cmp.Or[error](err, errUploadPending)
	}
	return m.remove(ctx, src, dst)
}

// checkAllowed returns an error if the job's filter or the cluster does not allow the deletion.
func (m *mover) checkAllowed() error {
	why := cmp.Or(m.Filter.KeyReason(m.key), m.Filter.KeepReason(m.key))
	if why == "" && m.Options.Forbids != nil {
		why = m.Options.Forbids(m.key)
	}
	if why != "" {
		return &refusal{text: why}
	}
	return nil
}

// excludeReason returns why the filter does not select src, or "". The object may have changed
// between the scan that selected it and its copy.
func (m *mover) excludeReason(src store.Object) string {
	if src.Kind != store.KindObject {
		return ""
	}
	why := m.Filter.SourceReason(&src)
	if why == "" || src.ModTime.Nanosecond() != 0 || m.source.Raw.Abilities().KeepsModTime() {
		return why
	}
	// A bucket's Stat omits the fraction of a second that its listing may have.
	src.ModTime = src.ModTime.Add(time.Second - 1)
	if m.Filter.SourceReason(&src) == "" {
		return ""
	}
	return why
}

// resume finds out how the source deletes, and picks up what an earlier owner of the task has left: a file
// that was set aside, or a claim.
func (m *mover) resume(ctx context.Context) (err error) {
	m.expiring, err = m.env.DeletesExpire(ctx)
	files, isFile := m.source.Raw.(store.FileRemover)
	switch {
	case err != nil, !m.Takeover, isFile && strings.HasSuffix(m.key, "/"):
	case isFile:
		err = m.callSource(ctx, func(ctx context.Context) error { return files.RecoverFile(ctx, m.key) })
	default:
		// The earlier owner may have deleted the object without a claim; see Env.TakesClaims.
		m.mayBeDeleted = true
		return m.adoptClaim(ctx)
	}
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	return nil
}

// noteGone completes the record of an object that was deleted before this attempt. Only the
// evidence of its copy is left.
func (m *mover) noteGone(dst *store.Object) {
	r := m.result
	r.Sums, r.Source, r.Sent = m.copied.Sums, m.copied.Source, m.copied.Sent
	r.ETag, r.StoredAt = m.copied.ETag, m.copied.StoredAt
	if dst.Kind == store.KindSymlink && r.Size == 0 {
		r.SetLinkTarget(dst.Target)
	}
	if !m.Takeover {
		r.Reason = "it was already deleted from the source by another client"
	}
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
