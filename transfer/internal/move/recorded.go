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

// trusts reports whether r may suffice as the proof of its copy. A copy that was created while its
// source existed cannot be that object under another name. The key must be that of no folder, and
// have no form that a server might normalize.
func (o *Options) trusts(r *record.Record) bool {
	return r.Created && r.Fingerprint != "" && r.Fingerprint != UnknownProperties && len(o.Rejected(r.Lost)) == 0 &&
		r.RawKey() != "." && fs.ValidPath(r.RawKey())
}

// isDelivered reports whether the copy counts as delivered, whatever has happened to it since.
func (m *mover) isDelivered() bool {
	r := m.copied
	return m.Options.Handoff && (r.Fingerprint != "" || r.Outcome == record.Copied && r.IsFolder() && r.Size == 0)
}

// removeRecorded deletes the source object if both objects are as the record describes them.
func (m *mover) removeRecorded(ctx context.Context) error {
	r := m.copied
	want := expectation{tagged: strings.HasSuffix(r.Fingerprint, WithTags), isCopy: m.isRecordedCopy, recorded: true}
	want.checkSource = func(now *store.Object, details *store.Metadata) error {
		hasTags := len(details.Tags) > 0 || now.Features&store.FeatureTags != 0
		if now.Kind != store.KindObject || !m.wasRead(now) || m.env.Fingerprint(now, details) != r.Fingerprint ||
			hasTags && !want.tagged || m.checkSelected(now) != nil {
			return errSourceChanged
		}
		m.noteRecorded()
		m.result.Sums = now.Sums.Merge(store.SumsOfHex(r.Sums)).Hex()
		return nil
	}
	if _, isFile := m.source.Raw.(store.FileRemover); isFile {
		file, err := m.env.Find(ctx, m.source, m.key)
		if err != nil || file == nil || want.checkSource(file, &store.Metadata{}) != nil ||
			m.checkProperties(ctx, file, nil) != nil {
			return errSourceChanged
		}
		want.file, m.unthreatened = file, true
	}
	return m.remove(ctx, want)
}

// wasRead reports whether the copy has certainly read the content of src, without corruption.
func (m *mover) wasRead(src *store.Object) bool {
	r, a := m.copied, m.source.Raw.Abilities()
	if !a.ChangesInPlace() {
		checked := r.Source != "" || r.How == HowServerSide && r.Fingerprint != ""
		return checked && a.Pinned && src.ETag != "" && src.ETag == r.Version
	}
	step := timestampStep
	if r.SourceCtime.Nanosecond() == 0 {
		step = 2 * time.Second
	}
	return r.Fingerprint != "" && !r.SourceCtime.IsZero() && m.isUntouched(src) && r.At.Sub(r.SourceCtime) >= step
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
