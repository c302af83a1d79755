package transfer

import (
	"crypto/md5"
	"encoding/base64"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// maxLinkTarget is the maximum length of a symbolic link's target, in bytes.
const maxLinkTarget = 4096

// metadataBuilder builds the metadata for a write, and records the metadata that the destination
// cannot store.
type metadataBuilder struct {
	*taskEnv
	*copyState
	source *sourceState

	details      store.Metadata  // the source's tags and ACL, if the job preserves them
	lost         []store.Loss    // losses found while reading details
	unsetOwner   *store.Owner    // the source's owner if this process may not set it; otherwise nil
	xattrs       *xattr.Transfer // nil unless the job preserves extended attributes
	written      store.Metadata  // the metadata in the latest putOptions
	tagsRejected bool            // the destination has rejected a write with the object's tags
	// redirectRejected is set once it has rejected a write with the object's website redirect.
	redirectRejected bool
	beforeCommit     func() error // replaces the lease check before a rename; may be nil
}

// putOptions returns the options for writing the version being copied. The argument content is nil
// unless the object is in memory. The argument comparable is true if the source and destination
// listings will show checksums of this object that can be compared.
//
// The modification time is recorded in the metadata if the listings will not be comparable, or if
// the source has exact modification times. A time that is already in the source's metadata is kept.
func (b *metadataBuilder) putOptions(comparable bool, content []byte) store.PutOptions {
	opts := store.PutOptions{ModTime: b.modTime(), Task: b.task.ID, BeforeCommit: b.lease.Check, Kind: b.src.Kind, Meta: b.sourceMetadata()}
	if b.beforeCommit != nil {
		opts.BeforeCommit = b.beforeCommit
	}
	dst := b.job.Destination.Abilities()
	b.res.Lost = nil
	if b.job.Keep.MD5 && b.src.Kind == store.KindObject {
		opts.Meta = b.withMD5(opts.Meta, content)
	}
	if b.infersType() && opts.Meta.ContentType == "" {
		opts.Meta.ContentType = b.contentType(content)
	}
	record := b.job.Keep.AlwaysMTime || b.job.Update || b.job.Source.Abilities().KeepsModTime() || !comparable ||
		hasOwnKey(&b.src) || store.WritePolicyOf(b.job.Destination).CustomerKey
	if opts.ModTime.IsZero() { // the source reports no time
		record = false
	}
	_, recorded := opts.Meta.User[store.MTimeKey]
	if record && !recorded && dst.Metadata && !dst.KeepsModTime() && b.src.Kind != store.KindDir {
		opts.Meta = withUser(opts.Meta, store.MTimeKey, formatTime(opts.ModTime))
	}
	b.withOwner(&opts)
	b.withXattrs(&opts)
	opts.Meta = b.adapt(opts.Meta)
	b.written = opts.Meta
	return opts
}

// listingsComparable reports whether the source and destination listings will show comparable
// checksums for the object.
func (b *metadataBuilder) listingsComparable() bool {
	// A server-side copy can add a time only if it knows the rest of the metadata.
	opaque := b.src.Meta != nil && b.writesKMS()
	return b.src.Sums.MD5 != "" && !opaque || b.listsQETags()
}

// listsQETags reports whether the source and destination listings both show a QETag for the object.
func (b *metadataBuilder) listsQETags() bool { return b.src.Sums.QETag != "" && reportsQETags(b.job) }

// isRecordedLink reports whether the object represents a symbolic link and is being copied to a
// file system.
func (b *metadataBuilder) isRecordedLink() bool {
	return proof.RepresentsLink(&b.src) && b.src.Size > 0 && b.src.Size <= maxLinkTarget && !b.job.Destination.Abilities().Metadata
}

// withUser returns m with one user metadata key set. It copies the map, because the original is
// shared.
func withUser(m store.Metadata, name, value string) store.Metadata {
	user := make(map[string]string, len(m.User)+1)
	maps.Copy(user, m.User)
	user[name] = value
	m.User = user
	return m
}

// formatTime formats t as decimal seconds since the Unix epoch, with up to nine fractional digits
// and no needless zeros.
func formatTime(t time.Time) string {
	sec, nanos, sign := t.Unix(), int64(t.Nanosecond()), ""
	if sec < 0 {
		sign = "-"
		sec = -sec
		if nanos > 0 {
			sec, nanos = sec-1, int64(time.Second)-nanos
		}
	}
	text := sign + strconv.FormatInt(sec, 10)
	if nanos == 0 && sec >= compare.FarSeconds {
		return text + ".0" // a whole number would be read as milliseconds
	}
	if nanos == 0 {
		return text
	}
	frac := strconv.FormatInt(int64(time.Second)+nanos, 10)[1:]
	return text + "." + strings.TrimRight(frac, "0")
}

// withMD5 returns m with the MD5 of the content added. content is nil unless the object is in
// memory.
func (b *metadataBuilder) withMD5(m store.Metadata, content []byte) store.Metadata {
	sum := b.src.Sums.MD5
	switch {
	case sum != "":
	case content != nil:
		made := md5.Sum(content)
		sum = string(made[:])
	case b.source.prehashed != nil:
		sum = b.source.prehashed.sums.MD5
	default:
		if m.User[store.MD5Key] == "" {
			b.addLosses(store.Loss{What: "metadata", Name: store.MD5Key, Reason: "the MD5 is not known before the upload starts"})
		}
		return m
	}
	return withUser(m, store.MD5Key, base64.StdEncoding.EncodeToString([]byte(sum)))
}

// infersType reports whether a Content-Type should be inferred if the source object has none, as is
// the case for files. Without a Content-Type, browsers download a page instead of displaying it.
func (b *metadataBuilder) infersType() bool {
	return b.job.Keep.ContentType && b.job.Metadata && b.job.Destination.Abilities().Metadata && !b.serverSide && b.src.Kind == store.KindObject
}

// needsHead reports whether the first bytes of an unbuffered object must be read to detect its
// content type.
func (b *metadataBuilder) needsHead() bool {
	return b.source.head == nil && b.infersType() && !b.job.Source.Abilities().Metadata && mediatype.ByName(b.src.Key) == ""
}

// contentType detects the content type from the key, or else from the first bytes. content is nil
// unless the object is in memory.
func (b *metadataBuilder) contentType(content []byte) string {
	if found := mediatype.ByName(b.src.Key); found != "" {
		return found
	}
	if content == nil {
		content = b.source.head
	}
	return mediatype.ByContent(content)
}
