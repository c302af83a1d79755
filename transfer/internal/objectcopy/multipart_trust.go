package objectcopy

import (
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file decides which of a previous owner's work on an upload is trusted. The rules are under
// "Resuming from a checkpoint" in docs/reference/scheduling.md.

// contentVersion identifies the content that the parts are read from. If the job does not verify
// checksums, the parts are never compared with the source, so the result also includes a file's
// ctime and identity.
func (m *multipart) contentVersion() string {
	if m.Options.Verify == "checksum" || m.source.pinned() || m.checkpointCommitter() == nil {
		return store.VersionOf(&m.src)
	}
	return fmt.Sprintf("%s%s%d.%09d-%d", store.VersionOf(&m.src), stampMark,
		m.source.ctime.Unix(), m.source.ctime.Nanosecond(), m.source.identity)
}

// namesVersion reports whether an upload's version string refers to o, ignoring the ctime, identity
// and header suffixes.
func namesVersion(version string, o *store.Object) bool {
	return version == store.VersionOf(o) || strings.HasPrefix(version, store.VersionOf(o)+stampMark)
}

// isUploadOf reports whether now, the source object as another node sees it, is the version that
// the upload's owner is copying.
func isUploadOf(p *uploadstate.PartsOf, now *store.Object) bool {
	return now.Size == p.Size && namesVersion(p.Version, now)
}

// mayResume reports whether an upload with the given version string can be resumed. layOut must
// have been called.
func (m *multipart) mayResume(version string) bool {
	version, headers, recorded := strings.Cut(version, headersMark)
	if recorded && headers != m.headersDigest() {
		return false
	}
	if m.Options.Verify == "checksum" {
		return namesVersion(version, &m.src)
	}
	return version == store.VersionOf(&m.src) || version == m.contentVersion()
}

// mayKeepPartSize reports whether an inherited upload of an object with the given size can continue
// with its part size. The argument planned is the part size of a new upload, or 0 if none is
// possible. All sizes are in bytes.
func mayKeepPartSize(inherited, size, planned int64, b partBounds) bool {
	switch {
	case inherited <= 0:
		return false
	case cutParts(size, inherited).n > b.maxParts:
		return false
	case b.chosen > 0 && planned > 0: // The job sets the part size, and may have been edited.
		return inherited == planned
	}
	return true
}

// includes reports whether a listed part has a number in the plan, and the size planned for it.
func (p *partPlan) includes(listed *store.Part) bool {
	if listed.Number < 1 || listed.Number > p.n {
		return false
	}
	_, length := p.span(listed.Number - 1)
	return listed.Size == length
}

// mustCompareHeld reports whether the parts that were accepted without being read have to be
// compared with the source after all. It is called once the upload has all its parts.
func (m *multipart) mustCompareHeld() bool {
	switch {
	case !m.trustHeld: // Each part has been compared already.
		return false
	case m.Options.Verify != "checksum": // The sizes of the parts are enough.
		return false
	}
	confirmed, _, _ := m.combinedSums().Match(m.src.Sums)
	return !confirmed
}

// currentBasis returns the basis of the upload's checkpoints. The result ok is false if the job
// does not verify checksums, or if the source could change without a change in version or basis.
func (m *multipart) currentBasis() (basis checkpointBasis, ok bool) {
	basis = checkpointBasis{Identity: m.source.identity, ServerSide: m.serverSideBy != nil}
	switch {
	case m.Options.Verify != "checksum":
		return basis, false
	case m.source.pinned():
		return basis, true
	case m.source.changes.growing:
		return basis, false
	case m.src.ETag == "" && m.src.ModTime.IsZero(): // Its version is only its size.
		return basis, false
	case m.source.ctime.IsZero(): // It is not a file.
		return basis, true
	case m.source.ctimeWasRecent():
		return basis, false
	}
	basis.ChangeTime = m.source.ctime.UnixNano()
	return basis, true
}

// mayRestorePart reports whether a checkpoint may replace reading the part with index i. The
// whole-object hash, if there is one, must have been restored.
func (m *multipart) mayRestorePart(i int) bool {
	switch {
	case i < 0, i >= m.plan.n:
		return false
	case m.whole != nil: // The hash still needs the bytes of the later parts.
		return i < m.whole.count()
	}
	return true
}

// samePart reports whether a listed part is the one that was verified. It compares checksums if the
// listing has one, and ETags otherwise. It returns false for the zero value, a missing part.
func samePart(listed store.Part, etag string, sums store.Checksums) bool {
	listed.Sums.Provisional = true // the ETag of an encrypted part is not an MD5
	if equal, known, _ := sums.Match(listed.Sums); known {
		return equal
	}
	return etag != "" && etag == listed.ETag
}
