// Package verify implements the key handler of verify jobs, which compare the source with the
// destination and write to neither.
package verify

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The modes of a verify job. Every mode checks that the keys exist.
const (
	None     = "none"
	Size     = "size"
	Headers  = "headers"  // size, modification time, headers and user metadata
	Checksum = "checksum" // the checksums that both stores report, or else the content
	Reread   = "reread"   // the content, read from both stores
	// Sample is followed by a percentage, as in "sample:1%". That percentage of the objects
	// is checked as for Reread, and the rest by their listing entries.
	Sample = "sample:"
)

// Rules selects the evidence that a verify job requires.
type Rules struct {
	proof.Stores
	Mode  string
	Nonce string // the job's random nonce, which selects the sample together with Pass
	Pass  uint64
}

// Sampling reports whether a verify job reads only a sample of the objects.
func (r Rules) Sampling() bool { return strings.HasPrefix(r.Mode, Sample) }

// ModeOf returns the mode in which a verify job compares key.
func (r Rules) ModeOf(key string) string {
	switch {
	case !r.Sampling():
		return r.Mode
	case r.Sampled(key):
		return Reread
	}
	return Checksum
}

// Sampled reports whether key is in the sample. The choice depends on the job's random nonce, so an
// attacker cannot predict which objects will go unchecked. Retries and other nodes choose the same
// sample, and each pass chooses a new one.
func (r Rules) Sampled(key string) bool {
	percent, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimPrefix(r.Mode, Sample), "%"), 64)
	if err != nil || percent >= 100 {
		return true // when in doubt, read everything
	}
	h := hmac.New(sha256.New, []byte(r.Nonce))
	h.Write(binary.BigEndian.AppendUint64(nil, r.Pass))
	h.Write([]byte(key))
	drawn := binary.BigEndian.Uint64(h.Sum(nil))
	return float64(drawn) < percent/100*math.MaxUint64
}

// CompareListed compares two listing entries for a verify job, which ignores modification times
// and relies only on content.
func (r Rules) CompareListed(src, dst *store.Object) compare.Result {
	if r.Mode == None {
		return compare.Equal
	}
	if src.Size != dst.Size {
		return compare.Differs
	}
	switch how := r.ModeOf(src.Key); {
	case how == Size:
		return compare.Equal
	case how == Headers:
		return compare.Undecided
	case how == Reread && (src.Size > 0 || src.Kind != dst.Kind):
		return compare.Undecided
	case how == Reread:
		return compare.Equal
	}
	if equal, known, _ := r.Match(src, dst); known {
		return compare.EqualIf(equal)
	}
	if r.Sampling() && (src.Sums.MD5 == "" || dst.Sums.MD5 == "") {
		// A sampling job reads only the sampled keys, so this key counts as equal.
		return compare.Equal
	}
	return compare.Undecided // the checksums may be missing, or may be ETags that are not MD5s
}

// The reasons for differences that need no details.
const (
	TimeDiffers   = "modification time differs at the destination"
	TypeDiffers   = "entry type (file, directory or link) differs at the destination"
	MarkerDiffers = "directory marker with content, which a directory at the destination cannot hold"
)

// DifferenceReason describes how two objects differ, based on the properties known so far.
func DifferenceReason(src, dst *store.Object) string {
	switch {
	case proof.IsMarkerWithContent(src) && dst.Kind == store.KindDir && dst.ETag == "":
		return MarkerDiffers
	case src.Kind != dst.Kind:
		return TypeDiffers
	case src.Kind == store.KindSymlink && src.Target != dst.Target:
		return "link target differs at the destination"
	case src.Size != dst.Size:
		return fmt.Sprintf("size differs: %d B at the source, %d B at the destination", src.Size, dst.Size)
	}
	if equal, known, by := src.Sums.Match(dst.Sums); known && !equal {
		return by + " differs at the destination"
	}
	return TimeDiffers
}

// Handler implements handler.Handler for a verify job.
type Handler struct {
	Rules
	Env    handler.Env // the environment for the keys that need no requests
	Filter *filter.Filter
	// HeaderDiffs describes how the times, headers and user metadata of two objects differ, or returns "".
	HeaderDiffs func(src, dst *store.Object) string
	// Earlier returns the check by which an earlier run found the same two versions equal. Only the mode
	// Checksum accepts that.
	Earlier func(src, dst *store.Object) (record.Proof, bool)
	// Reader returns the reader for the content of a key.
	Reader func(handler.Key) proof.Reader
	// NeedsMetadata is set if a listing entry is never enough, because attributes are compared too.
	NeedsMetadata bool

	misses atomic.Int64 // the consecutive files that matchListedMD5 has read in vain
}

// Traits implements handler.Handler.
func (*Handler) Traits() handler.Traits { return handler.Traits{ReadOnly: true} }

// NeedsWork implements handler.Handler.
func (*Handler) NeedsWork(v compare.Result) bool { return v == compare.Undecided }

// SettleListed implements handler.Handler.
func (h *Handler) SettleListed(src, dst *store.Object, v compare.Result) *handler.Result {
	switch v {
	case compare.Equal:
		done := h.settleEqual(src, dst)
		if h.Mode == Checksum || h.Sampling() {
			_, _, done.Record.Sent = h.Match(src, dst)
		}
		if earlier, ok := h.earlier(src, dst); ok {
			done.Record.Sent, done.Record.Sums, done.Record.CheckedAt = earlier.By, earlier.Sums, earlier.At
		}
		return done
	case compare.Absent:
		return h.failMissing(src)
	}
	return h.Env.Fail(src, handler.ClassDiffers, DifferenceReason(src, dst))
}

// earlier returns the earlier check that replaces reading two objects, if there is one.
func (h *Handler) earlier(src, dst *store.Object) (record.Proof, bool) {
	if _, known, _ := h.Match(src, dst); known || h.Mode != Checksum || src.Size == 0 {
		return record.Proof{}, false
	}
	return h.Earlier(src, dst)
}

func (h *Handler) settleEqual(src, dst *store.Object) *handler.Result {
	done := h.Env.Settle(src, record.Skipped, "")
	done.Record.Listed, done.Record.ETag, done.Counts.Verified = true, dst.ETag, 1
	return done
}

func (h *Handler) failMissing(src *store.Object) *handler.Result {
	return h.Env.Fail(src, handler.ClassMissing, "not at the destination")
}

// Handle implements handler.Handler.
func (h *Handler) Handle(ctx context.Context, k handler.Key) (*handler.Result, error) {
	env, listed := k.Env(), k.Source()
	if !h.NeedsWork(k.Verdict()) {
		return h.SettleListed(listed, k.Destination(), k.Verdict()), nil
	}
	if k.Destination() == nil {
		return h.failMissing(listed), nil
	}
	if done := h.matchListedMD5(ctx, k); done != nil {
		return done, nil
	}
	src, err := env.StatSource(ctx, listed)
	if err != nil {
		return env.SettleError(ctx, listed, err)
	}
	if reason := h.Filter.UntilReason(&src); reason != "" { // the object was modified after it was listed
		return env.Settle(listed, record.Filtered, reason), nil
	}
	dst, err := env.Requests().Destination().Stat(ctx, listed.Key)
	if store.ClassOf(err) == store.NotFound {
		return h.failMissing(listed), nil
	}
	if err != nil {
		return env.SettleError(ctx, listed, err)
	}
	found, err := h.Compare(ctx, h.Reader(k), &src, &dst)
	if err == nil && found.Reason == "" {
		found.Reason, err = env.CompareXattrs(ctx, &src, &dst)
	}
	if err != nil {
		return env.SettleError(ctx, listed, err)
	}
	if found.Reason != "" {
		done := env.Fail(listed, handler.ClassDiffers, found.Reason)
		done.Record.How = found.How
		return done, nil
	}
	done := h.settleEqual(listed, &dst)
	done.Record.Sent, done.Record.How, done.Record.CheckedAt = found.By, found.How, found.At
	// If no checksums were computed, keep those already in the record, such as the checksum of a
	// symbolic link's target.
	if sums := found.Sums.Hex(); len(sums) > 0 {
		done.Record.Sums = sums
	}
	return done, nil
}

// Finding is the result of a detailed comparison of one key.
type Finding struct {
	By     string // the check that showed that the objects are equal
	Reason string // why the objects differ; "" if they are equal
	How    string // Reread if the objects were compared byte for byte
	Sums   store.Checksums
	At     time.Time // when an earlier run made the check; zero if this one did
}

// Compare compares two objects that Stat returned, according to the mode for their key.
func (h *Handler) Compare(ctx context.Context, r proof.Reader, src, dst *store.Object) (Finding, error) {
	switch how := h.ModeOf(src.Key); {
	case src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink:
		if compare.SameLink(src, dst) {
			return Finding{By: record.CheckLinkTarget.Text()}, nil
		}
		return Finding{Reason: "link target differs at the destination"}, nil
	case src.Kind != dst.Kind || src.Size != dst.Size:
		return Finding{Reason: DifferenceReason(src, dst)}, nil
	case h.HoldsOtherType(src, dst):
		return Finding{Reason: TypeDiffers}, nil
	case how == Headers && src.Kind != store.KindDir:
		return Finding{By: record.CheckHeaders.Text(), Reason: h.HeaderDiffs(src, dst)}, nil
	case how == Size, how == None, !hasContent(src):
		return Finding{By: record.CheckSize.Text()}, nil
	case how == Reread:
		return reread(ctx, r, src, dst)
	}
	if _, known, _ := h.Match(src, dst); !known && h.Sampling() {
		return Finding{By: record.CheckSize.Text()}, nil
	}
	if earlier, ok := h.earlier(src, dst); ok {
		return Finding{By: earlier.By, Sums: store.SumsOfHex(earlier.Sums), At: earlier.At}, nil
	}
	equal, check, err := r.Prove(ctx, src, dst)
	if equal && r.WithMD5 {
		return Finding{By: check.By, Sums: check.Sums}, err
	}
	if err != nil || equal {
		return Finding{By: check.By}, err
	}
	_, sum := record.ParseCheck(check.By)
	return Finding{Reason: sum + " differs at the destination"}, nil
}

func hasContent(o *store.Object) bool { return o.Kind == store.KindObject && o.Size != 0 }

// reread compares two objects byte for byte.
func reread(ctx context.Context, r proof.Reader, src, dst *store.Object) (Finding, error) {
	sums, difference, err := r.ReadBoth(ctx, src, dst)
	switch {
	case err != nil:
		return Finding{}, err
	case difference != nil:
		return Finding{How: Reread, Reason: difference.Error()}, nil
	}
	return Finding{How: Reread, By: proof.EveryByte, Sums: sums}, nil
}
