package objectcopy

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file decides whether other nodes may send parts of an upload, and whether their results are
// trusted.

// shareable reports whether other nodes can help with the upload.
func (m *multipart) shareable() bool {
	minSize := m.Node.Tuning.ShareMin
	switch {
	case minSize <= 0, m.src.Size <= minSize: // Sharing is disabled, or not worth its cost.
		return false
	case m.serverSideBy != nil: // The content passes through no node.
		return false
	case m.source.download != nil: // Only this node has the content.
		return false
	case m.unlisted: // The parts from other nodes could not be confirmed.
		return false
	case m.source.changes.needsHash():
		// Another node would see a different version of a growing file, or would not hash the data
		// it reads.
		return false
	case m.sumsOnOneNode():
		return false
	case m.src.Origin != "": // Other nodes get only the key.
		return false
	}
	// Other nodes must be able to identify the version.
	return m.src.ETag != "" || m.Options.Source.Abilities().VersionsByTime()
}

// sumsOnOneNode reports whether the source can be checked only if this node reads all of it.
func (m *multipart) sumsOnOneNode() bool {
	return m.whole != nil || m.sharesLoseCheck(m.Learned.listsPartMD5s())
}

// sharesLoseCheck reports whether the source has a checksum that this node could check, but none
// that follows from the results of shares and, if md5s is true, from the MD5s that the destination
// lists for their parts.
func (m *multipart) sharesLoseCheck(md5s bool) bool {
	s := &m.src.Sums
	switch {
	case m.Options.Verify != "checksum":
		return false
	case s.CRC64NVME != "", s.CRC32C != "", s.CRC64ECMA != "": // A PartsResult has these CRCs.
		return false
	case m.plan.sameParts: // The multipart ETag follows from the MD5s of the parts.
		return !md5s
	}
	return s.CRC32 != "" || s.QETag != ""
}

// shareVerdict is the conclusion that the owner of an upload draws from the state of a Share.
type shareVerdict uint8

const (
	shareInProgress shareVerdict = iota // another node is sending the parts
	shareArrived                        // the parts were sent; acceptShares checks them in a listing
	shareSawChange                      // the other node found that the source has changed
	shareToReclaim                      // the owner must send the parts, or compare them with the source
)

// judgeShare returns the verdict on a Share whose parts are assigned to another task.
func (m *multipart) judgeShare(sh uploadstate.Share) shareVerdict {
	switch {
	case sh.Result == nil && sh.Waits: // No node has taken the task.
		return shareToReclaim
	case sh.Result == nil:
		return shareInProgress
	case sh.Result.Class == string(store.Changed):
		return shareSawChange
	case sh.Result.Class != "": // The task has failed.
		return shareToReclaim
	case m.mayBeStale(sh):
		return shareToReclaim
	}
	return shareArrived
}

// mayBeStale reports whether the parts of a finished Share may contain data that was read before
// this owner's first Stat of the source. sourceReader.confirm detects later changes.
func (m *multipart) mayBeStale(sh uploadstate.Share) bool {
	overlaps := func(other uploadstate.Share) bool { return sharesOverlap(sh, other) }
	switch {
	case m.Options.Verify != "checksum": // Parts are never compared; see contentVersion.
		return false
	case m.source.pinned():
		return false
	case !slices.ContainsFunc(m.inheritedShares, overlaps): // This owner has handed it off.
		return false
	case sh.Result.ChangeTime == 0: // Nothing shows which content the other node read.
		return true
	case sh.Result.Identity != m.source.identity: // It read another file.
		return true
	}
	return !m.source.ctime.Equal(time.Unix(0, sh.Result.ChangeTime))
}

// sharesOverlap reports whether two ranges have a part in common.
func sharesOverlap(a, b uploadstate.Share) bool { return b.First < a.End && a.First < b.End }

// partsDigest returns a digest of the numbers, sizes and ETags of parts. Equal digests mean that
// the store lists the same parts that it acknowledged.
func partsDigest(parts []store.Part) string {
	h := sha256.New()
	for _, p := range parts {
		fmt.Fprintf(h, "%d %d %s\n", p.Number, p.Size, p.ETag)
	}
	return string(h.Sum(nil))
}
