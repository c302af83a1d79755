package objectcopy

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/streamparts"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// partPlan divides an object into parts of equal size. The last part may be smaller.
type partPlan struct {
	size int64 // the object's size in bytes
	part int64
	n    int
	// sameParts is true if the source was uploaded with the same part size, so that the multipart
	// ETags of the source and destination can be compared.
	sameParts bool
	// growth gives the sizes of the parts of a stream, which may differ. It is nil for a copy.
	growth *streamparts.Schedule
}

// span returns the offset and length of part i, which is zero-based.
func (p *partPlan) span(i int) (off, length int64) {
	if p.growth != nil {
		off = p.growth.Offset(i)
		return off, min(p.growth.Size(i), p.size-off)
	}
	off = int64(i) * p.part
	return off, min(p.part, p.size-off)
}

// requestSize returns the length in bytes of the largest part.
func (p *partPlan) requestSize() int64 { return min(p.part, p.size) }

// partBounds holds a destination's limits on parts, and the part sizes of the job and the source.
type partBounds struct {
	minSize, maxSize int64
	maxParts         int
	chosen           int64 // the part size set by the job, in bytes; 0 if not set
	reported         int64 // the size of the first part according to the source, in bytes; 0 if unknown
	anySize          bool  // the reported size need not be a multiple of Tuning.PartUnit
}

// partBounds returns the destination's limits on parts together with the job's part size.
func (o *Options) partBounds(to store.MultipartUploader) partBounds {
	smallest, largest, most := to.PartLimits()
	return partBounds{minSize: smallest, maxSize: largest, maxParts: most, chosen: o.PartSize, anySize: o.keepsETags()}
}

// allows reports whether the destination's declared limits allow parts of the given size in bytes.
func (b *partBounds) allows(part int64) bool { return b.minSize <= part && part <= b.maxSize }

// choose returns the job's part size, increased if the object would otherwise have too many parts.
func (b *partBounds) choose(size int64, t *limit.Tuning) int64 {
	part := max(b.chosen, b.minSize)
	if least := ceilDiv(size, int64(b.maxParts)); part < least {
		part = ceilDiv(least, t.PartUnit) * t.PartUnit
	}
	return min(part, b.maxSize)
}

// planParts plans the parts of o. It uses the job's part size if there is one, and otherwise the
// source's part size if that can be inferred. Failing that, it uses the smallest allowed size that
// is not below the minimum given by the argument least.
func planParts(o *store.Object, t *limit.Tuning, b partBounds, least int64) (partPlan, error) {
	told, sure := sourcePart(o, t, b)
	part := told
	switch {
	case b.chosen > 0:
		if part = b.choose(o.Size, t); told > 0 && min(part, told) >= o.Size {
			part = told // both sizes give a single part
		}
	case part == 0:
		part = max(least, ceilDiv(o.Size, int64(b.maxParts)), b.minSize)
		part = min(ceilDiv(part, t.PartUnit)*t.PartUnit, b.maxSize)
	}
	plan := cutParts(o.Size, part)
	plan.sameParts = sure && part == told
	if plan.n > b.maxParts {
		return partPlan{}, &store.Error{Op: "copy", Key: o.Key, Class: store.Permanent,
			Err: fmt.Errorf("the object is too large: its %d bytes exceed the destination's limit of %d parts of %d bytes each", o.Size, b.maxParts, b.maxSize)}
	}
	return plan, nil
}

// cutParts returns the plan that divides size bytes into parts of the given size.
func cutParts(size, part int64) partPlan {
	return partPlan{size: size, part: part, n: int(min(ceilDiv(size, part), math.MaxInt32))}
}

// sourcePart returns the part size that a source object was uploaded with, or 0 if it is unknown or
// unusable. Unless the source has reported the size, it is inferred from the part count in the ETag.
// If several common sizes give that count, sourcePart returns the most likely one and false, and
// the caller must not rely on that size.
func sourcePart(o *store.Object, t *limit.Tuning, b partBounds) (part int64, sure bool) {
	n := partCount(o.Sums)
	if n < 1 || n > int64(b.maxParts) {
		return 0, false
	}
	fits := func(part int64) bool {
		return ceilDiv(o.Size, part) == n && part >= max(t.PartMin, b.minSize) && part <= min(t.PartMax, b.maxSize)
	}
	if b.reported > 0 && ceilDiv(o.Size, b.reported) == n {
		accepted := b.anySize || b.reported%t.PartUnit == 0 // Some stores accept only multiples of the unit.
		if !fits(b.reported) || !accepted {
			return 0, false
		}
		return b.reported, true
	}
	even := ceilDiv(ceilDiv(o.Size, n), t.PartUnit) * t.PartUnit
	if n == 1 && even <= b.maxSize {
		return even, true
	}
	for _, units := range checksum.CommonPartSizes {
		if p := units * t.PartUnit; fits(p) {
			if part != 0 {
				return part, false
			}
			part = p
		}
	}
	if part == 0 && fits(even) {
		part = even
	}
	return part, part != 0
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }

// partCount returns the number of parts in a multipart ETag, or 0 if sums has none.
func partCount(sums store.Checksums) int64 {
	_, digits, _ := strings.Cut(sums.PartsMD5, "-")
	n, err := strconv.ParseInt(digits, 10, 32)
	if err != nil {
		return 0
	}
	return max(n, 0)
}

// asksPartSize reports whether the source has to be asked for the object's part size, because
// several usable sizes give the number of parts in its ETag.
func (s sourceReader) asksPartSize() bool {
	_, ok := s.Options.Source.(store.PartSizer)
	n, t := partCount(s.src.Sums), s.Node.Tuning
	if !ok || n < 2 {
		return false
	}
	smallest := ceilDiv(ceilDiv(s.src.Size, n), t.PartUnit) * t.PartUnit
	if smallest > t.PartMax {
		return false
	}
	return s.Options.keepsETags() || ceilDiv(s.src.Size, smallest+t.PartUnit) == n
}

// loadPartSize asks the source for the object's part size if the ETag leaves it open. Only parts of
// that size can be checked against the ETag. If the request fails, the size is guessed as for a
// source that cannot be asked.
func (s sourceReader) loadPartSize(ctx context.Context) error {
	s.partSize = 0
	if !s.asksPartSize() {
		return nil
	}
	first, err := s.statPart(ctx, 1)
	if request.IsAborted(err) {
		return err
	}
	s.partSize = first.Size
	return nil
}
