package move

import (
	"context"
	"io/fs"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Most copies were created and verified by the move itself, moments ago. Their records are the
// proof, and the source object is deleted if both objects still match them.

// These are values of Record.How.
const (
	HowRenamed    = "renamed" // the file was only hashed, and its move task renames it
	HowServerSide = "server-side"
)

const (
	// WithTags ends a Record.Fingerprint that covers tags.
	WithTags = "+tags"
	// UnknownProperties is the Record.Fingerprint of a verified copy that may lack a property.
	UnknownProperties = "unknown"
)

// trusts reports whether r may suffice as the proof of its copy.
func (o *Options) trusts(r *record.Record) bool {
	switch {
	case !r.Created: // The object that was overwritten may have been the source under another name.
		return false
	case r.Fingerprint == "": // The write was not verified.
		return false
	case r.Fingerprint == UnknownProperties, len(o.Rejected(r.Lost)) > 0:
		return false
	}
	return isPlainKey(r.RawKey())
}

// isPlainKey reports whether key names no folder, and has no form that a server might normalize.
func isPlainKey(key string) bool { return key != "." && fs.ValidPath(key) }

// isDelivered reports whether the copy counts as delivered, whatever has happened to it since.
func (m *mover) isDelivered() bool { return m.Options.Handoff && isVerifiedWrite(m.copied) }

// isVerifiedWrite reports whether the job wrote the copy in r, and has no doubt about its content.
func isVerifiedWrite(r *record.Record) bool {
	if r.Fingerprint != "" {
		return true
	}
	return r.Outcome == record.Copied && r.IsFolder() && r.Size == 0 // It has no content to verify.
}

// removeRecorded deletes the source object if both objects are as the record describes them.
func (m *mover) removeRecorded(ctx context.Context) error {
	r := m.copied
	want := expectation{tagged: coversTags(r), isCopy: m.isRecordedCopy, recorded: true}
	want.checkSource = func(now *store.Object, details *store.Metadata) error {
		if !m.isRecordedSource(now, details) || m.checkSelected(now) != nil {
			return errSourceChanged
		}
		m.noteRecorded()
		m.result.Sums = now.Sums.Merge(store.SumsOfHex(r.Sums)).Hex()
		return nil
	}
	if _, isFile := m.source.Raw.(store.FileRemover); isFile {
		file, err := m.env.Find(ctx, m.source, m.key)
		if err != nil || file == nil {
			return errSourceChanged
		}
		if want.checkSource(file, &store.Metadata{}) != nil || m.checkProperties(ctx, file, nil) != nil {
			return errSourceChanged
		}
		want.file, m.unthreatened = file, true
	}
	return m.remove(ctx, want)
}

// coversTags reports whether the copy in r has preserved any tags.
func coversTags(r *record.Record) bool { return strings.HasSuffix(r.Fingerprint, WithTags) }

// isRecordedSource reports whether src still has the content and the properties that were copied.
func (m *mover) isRecordedSource(src *store.Object, details *store.Metadata) bool {
	hasTags := len(details.Tags) > 0 || src.Features&store.FeatureTags != 0
	switch {
	case src.Kind != store.KindObject, !m.wasRead(src):
		return false
	case hasTags && !coversTags(m.copied): // The fingerprint omits tags that the job does not preserve.
		return false
	}
	return m.env.Fingerprint(src, details) == m.copied.Fingerprint
}

// wasRead reports whether the copy has certainly read the content of src, without corruption.
func (m *mover) wasRead(src *store.Object) bool {
	r, a := m.copied, m.source.Raw.Abilities()
	if a.ChangesInPlace() {
		return r.Fingerprint != "" && ctimeShowsWrites(r) && m.isUntouched(src)
	}
	return a.Pinned && isCheckedRead(r) && hasETag(src, r.Version)
}

// isCheckedRead reports whether the content that the copy in r got from a bucket matched a checksum.
func isCheckedRead(r *record.Record) bool {
	return r.Source != "" || r.How == HowServerSide && r.Fingerprint != ""
}

// ctimeShowsWrites reports whether any write after the copy in r would have changed the file's ctime.
// A write within the same tick of the file system's clock would not.
func ctimeShowsWrites(r *record.Record) bool {
	if r.SourceCtime.IsZero() {
		return false
	}
	step := timestampStep
	if r.SourceCtime.Nanosecond() == 0 {
		step = 2 * time.Second
	}
	return r.At.Sub(r.SourceCtime) >= step
}

// isUntouched reports whether src has not been written at all since the copy read it.
func (m *mover) isUntouched(src *store.Object) bool {
	r := m.copied
	if r.SourceCtime.IsZero() {
		return src.ModTime.Unix() == r.ModTime.Unix()
	}
	return src.Written.Equal(r.SourceCtime) && uint64(src.Identity) == r.SourceInode //nolint:gosec // as in the record
}

// isRecordedCopy reports whether dst is the object that the copy wrote.
func (m *mover) isRecordedCopy(dst *store.Object) bool {
	r := m.copied
	if dst.Kind != store.KindObject || dst.Size != r.Size || dst.ETag != r.ETag {
		return false
	}
	if dst.ETag == "" {
		return storedAt(dst).Equal(r.StoredAt)
	}
	return storedAt(dst).Unix() == r.StoredAt.Unix() // A listing and a Stat agree only on whole seconds.
}

// noteRecorded takes over the evidence of the copy's record.
func (m *mover) noteRecorded() {
	r, was := m.result, m.copied
	r.Sums, r.Source, r.Sent, r.ETag, r.StoredAt = was.Sums, was.Source, was.Sent, was.ETag, was.StoredAt
}
