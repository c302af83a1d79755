package objectcopy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/internal/partlimit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// If a destination rejects the number or size of an upload's parts, the upload starts over with
// others, and so do the job's later uploads. oversize.go handles parts that are simply too large.

// errTooManyParts ends an upload that exceeds a limit which another upload has met in the meantime.
var errTooManyParts = &store.Error{Op: "copy", Class: store.Permanent, Err: errors.New("the upload has too many parts")}

// partBounds returns the limits on the parts of this copy, including the learned ones.
func (c *copier) partBounds(to store.MultipartUploader) partBounds {
	bounds := c.Options.partBounds(to)
	bounds.maxParts = c.form.learned.parts.MaxParts(bounds.maxParts)
	return bounds
}

// hasTooManyParts reports whether the destination is known to reject the upload's last part.
func (m *multipart) hasTooManyParts() bool {
	return m.form.learned.parts.MaxParts(m.plan.n) < m.plan.n
}

// destinationPart returns the part size in bytes that the destination needs or prefers, or 0.
// sourcePart is the source's part size, or 0.
func (m *multipart) destinationPart(sourcePart int64) int64 {
	if m.serverSideBy != nil { // If its parts are rejected, the object is uploaded instead.
		return 0
	}
	if learned := m.form.learned.parts.Size(); learned > 0 {
		return learned
	}
	if sourcePart > 0 && m.Options.keepsParts() { // An ETag counts for more than a preference.
		return 0
	}
	return store.PreferredPartSize(m.Options.Destination)
}

// commonPart returns the part size that servers are most likely to accept, which is 8 MiB. It is the
// default of aws-cli, and the only size that UCloud US3 accepts.
func (c *copier) commonPart() int64 { return c.Node.Tuning.PartSize / 2 }

// changesParts learns from the result of an upload, and reports whether the upload should start over
// with other parts. No part size is tried twice.
func (m *multipart) changesParts(err error) bool {
	if err == nil {
		m.announcePartSize()
	}
	if !m.shrinkParts(err) && !m.learnFromRejection(err) {
		return false
	}
	m.failedParts = append(m.failedParts, m.plan.part)
	next, _ := m.planNew() // If no plan is possible, the next upload reports that.
	return !m.hasFailedWith(next.part)
}

func (m *multipart) hasFailedWith(part int64) bool { return slices.Contains(m.failedParts, part) }

// learnFromRejection records the limit that err shows, and reports whether there is one.
func (m *multipart) learnFromRejection(err error) bool {
	if errors.Is(err, errTooManyParts) {
		return true
	}
	learned := &m.form.learned.parts
	switch r := partlimit.Parse(err); r.Kind {
	case partlimit.TooMany:
		if r.MaxParts < 1 || r.MaxParts >= m.plan.n {
			return false
		}
		if learned.LimitParts(r.MaxParts) {
			m.announce(fmt.Sprintf("the destination accepts at most %d parts, so large objects get larger parts", r.MaxParts),
				fmt.Sprintf("max_parts=%d", r.MaxParts))
		}
		return true
	case partlimit.TooSmall, partlimit.WrongSize:
		if m.Options.PartSize > 0 || m.serverSideBy != nil {
			return false
		}
		learned.RejectSize(m.plan.part, m.candidateParts(r))
		m.reducedPart = 0
		return true
	default:
		return false
	}
}

// candidateParts returns the part sizes to try after a rejection, with the most promising one first.
func (m *multipart) candidateParts(r partlimit.Rejection) []int64 {
	sizes := []int64{r.Size}
	if r.Size == 0 {
		sizes = []int64{store.PreferredPartSize(m.Options.Destination), m.commonPart()}
	}
	if r.Kind == partlimit.TooSmall {
		usual := m.Node.Tuning.PartSize
		sizes = append(sizes, usual, 4*usual)
		sizes = slices.DeleteFunc(sizes, func(size int64) bool { return size <= m.plan.part })
	}
	bounds := m.partBounds(m.uploader)
	return slices.DeleteFunc(sizes, func(size int64) bool { return !bounds.allows(size) })
}

// announcePartSize reports the part size of a successful upload, if it is the first to replace a
// rejected size.
func (m *multipart) announcePartSize() {
	if m.plan.n < 2 { // The last part may have any size.
		return
	}
	learned := m.form.learned
	confirmed := learned.parts.ConfirmSize(m.plan.part)
	reduced := m.plan.part == m.reducedPart && learned.size.isStated()
	if !confirmed && !reduced {
		return
	}
	if !learned.announcedPart.Swap(true) {
		size := store.PartSizeText(m.plan.part)
		m.announce("the destination rejected the size of the parts, so parts of "+size+" are used", "part_size="+size)
	}
}

// announce warns of a learned limit, and the URL option that declares it in advance.
func (m *multipart) announce(limit, option string) {
	if m.Options.hasPartOptions() {
		limit += "; to start that way, add " + option + " to its URL or remote"
	}
	// A local command shows the warnings of its stores, and writes the others only to its log.
	if !store.NoteWorkaround(m.Options.Destination, limit) {
		m.Node.Log.Warn(limit, "job", m.Options.JobID)
	}
}

// hasPartOptions reports whether the destination's URL can have the options part_size and max_parts.
func (o *Options) hasPartOptions() bool { return o.Destination.Abilities().Scheme == "s3" }
