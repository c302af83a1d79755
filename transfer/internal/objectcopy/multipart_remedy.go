package objectcopy

import (
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/internal/partlimit"
	"github.com/bucketbrigade/brigade/transfer/internal/streamparts"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file names the option that helps if rejected parts cannot be replaced automatically. It
// suggests no part size that the job would refuse.

// withPartsRemedy returns err, with a remedy if it rejects the upload's parts. part is the size of
// the largest part, and size that of the object or 0 if it is unknown, both in bytes.
func (m *multipart) withPartsRemedy(err error, part, size int64) error {
	switch r := partlimit.Parse(err); r.Kind {
	case partlimit.TooMany:
		remedy := m.remedyForCount(r.MaxParts)
		if remedy != "" && size == 0 { // Otherwise the stream could fail again, at the limit that it then knows.
			remedy += "; give the stream's size with --expected-size"
		}
		return withRemedy(err, remedy)
	case partlimit.TooLarge:
		return withRemedy(err, m.remedyForLargeParts(part, size))
	case partlimit.TooSmall, partlimit.WrongSize:
		return withRemedy(err, m.remedyForSize(r, part))
	case partlimit.Unequal:
		if m.plan.growth != nil {
			return withRemedy(err, setPartSize(streamparts.EqualSize))
		}
	case partlimit.None:
	}
	return err
}

// remedyForCount returns the remedy for too many parts. stated is the server's limit, or 0.
func (m *multipart) remedyForCount(stated int) string {
	switch {
	case stated >= m.plan.n: // The limit does not explain the error.
		return ""
	case !m.Options.hasPartOptions():
		return "set a larger multipart.part_size"
	case stated == 0:
		return "add max_parts with the server's limit to the destination's URL or remote"
	}
	return fmt.Sprintf("add max_parts=%d to the destination's URL or remote", stated)
}

func (m *multipart) remedyForLargeParts(part, size int64) string {
	bounds := m.partBounds(m.uploader)
	for _, smaller := range []int64{m.commonPart(), m.Node.Tuning.PartMin} {
		bounds.chosen = smaller
		if usable := bounds.choose(size, m.Node.Tuning); usable < part {
			return setPartSize(usable)
		}
	}
	return "the object cannot be divided into smaller parts"
}

func (m *multipart) remedyForSize(r partlimit.Rejection, part int64) string {
	bounds := m.partBounds(m.uploader)
	switch {
	case r.Size == 0 && r.Kind == partlimit.TooSmall:
		return "set a larger multipart.part_size"
	case r.Size == 0 && part > m.commonPart() && !m.hasFailedWith(m.commonPart()):
		return "set multipart.part_size to the size that the server requires, such as " + store.PartSizeText(m.commonPart())
	case r.Size == 0:
		return "set multipart.part_size to the size that the server requires"
	case bounds.allows(r.Size):
		return setPartSize(r.Size)
	case m.plan.growth == nil && m.src.Size < bounds.maxSize:
		return "to upload the object in one request, set multipart.threshold=" + store.PartSizeText(bounds.maxSize)
	}
	return ""
}

func setPartSize(size int64) string { return "set multipart.part_size=" + store.PartSizeText(size) }

// withSizeRemedy returns err, with a remedy if it rejects a single request that parts could replace.
func (c *copier) withSizeRemedy(err error) error {
	if operationOf(err) != "put" || !isTooLarge(err) || !c.canDivide(c.src.Size) {
		return err
	}
	return withRemedy(err, "to send smaller requests, set multipart.threshold and multipart.part_size below the limit")
}

// withRemedy returns a copy of the store.Error in err whose hint ends with remedy, which may be "".
func withRemedy(err error, remedy string) error {
	e, ok := errors.AsType[*store.Error](err)
	if !ok || remedy == "" {
		return err
	}
	hinted := *e
	hinted.Hint = strings.TrimPrefix(e.Hint+"; "+remedy, "; ")
	return &hinted
}
