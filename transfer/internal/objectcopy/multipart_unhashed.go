package objectcopy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// If an upload has the parts of its source, the MD5s in the responses must combine to the source's
// multipart ETag. That proves the read and the upload at once, so the node computes no MD5. A part is
// "unhashed" while only the destination has computed its MD5.
//
// After a mismatch, two equal reads would say nothing about what the destination has received. Each
// unhashed part is therefore read again, and its MD5 is compared with the response.

// unhashedParts holds the unhashed parts of an upload by index. It is safe for concurrent use.
type unhashedParts struct {
	mu    sync.Mutex
	parts map[int]checkpointPart
	total int // the number of parts that were ever added
}

func (u *unhashedParts) add(p checkpointPart) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.parts == nil {
		u.parts = map[int]checkpointPart{}
	}
	u.parts[p.Index] = p
	u.total++
}

func (u *unhashedParts) added() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.total
}

func (u *unhashedParts) remove(i int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.parts, i)
}

// all returns the parts in order.
func (u *unhashedParts) all() []checkpointPart {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.SortedFunc(maps.Values(u.parts), func(a, b checkpointPart) int { return a.Index - b.Index })
}

// mayLeaveUnhashed reports whether the part's MD5 may be taken from the response.
func (s partSender) mayLeaveUnhashed() bool {
	switch {
	case !s.plan.sameParts:
		return false
	case s.isShare: // The upload's owner takes the parts of other nodes for verified.
		return false
	case !checksum.SetOf(s.src.Sums).IsEmpty(): // The ETag is not the checksum that is compared.
		return false
	case !s.source.expectsMatchingETag(), !s.source.rereadsMismatch():
		// A mismatch would cost a second read that hashed parts do not need.
		return false
	}
	return s.Learned.partsReturned.MD5() && s.mayOmitSum()
}

// acceptUnhashed records part i as uploaded. The MD5 in sums is that of the response.
func (m *multipart) acceptUnhashed(i int, part store.Part, sums store.Checksums) {
	m.parts[i], m.sums[i], m.provenBy[i], m.held[i] = part, sums, "", store.Part{}
	m.unhashed.add(m.checkpointPart(i))
}

// verifyUnhashed verifies the unhashed parts, and replaces those that have arrived corrupt. It is called
// once the upload has all its parts.
func (m *multipart) verifyUnhashed(ctx context.Context) error {
	parts := m.unhashed.all()
	if len(parts) == 0 {
		return nil
	}
	if etag := m.combinedSums().PartsMD5; etag != "" && etag == m.src.Sums.PartsMD5 {
		for _, p := range parts {
			m.provenBy[p.Index] = "md5"
		}
		return nil
	}
	return m.inParallel(ctx, len(parts), func(ctx context.Context, requests request.Client, i int) error {
		return m.part(parts[i].Index, requests).compareUnhashed(ctx)
	})
}

// compareUnhashed reads an unhashed part again. It returns an error of class Mismatch if the two reads
// differ, and sends the part again if the destination has other content.
func (s partSender) compareUnhashed(ctx context.Context) error {
	if s.stopping() {
		return limit.ErrStopped // The next owner compares the remaining parts.
	}
	i := s.index
	off, length := s.plan.span(i)
	second, err := s.source.readAgain(ctx, off, length, checksum.Set{MD5: true, CRC64NVME: true})
	if err != nil {
		return err
	}
	first := readPiece{off: off, length: length, sums: store.Checksums{CRC64NVME: s.sums[i].CRC64NVME}}
	if err := s.source.compareReads(&first, second); err != nil {
		return err
	}
	s.unhashed.remove(i)
	if second.MD5 == s.sums[i].MD5 {
		s.readTwice[i] = true
		s.accept(i, s.parts[i], s.sums[i], "md5")
		return nil
	}
	what := fmt.Sprintf("part %d", i+1)
	s.Requests.CountRetry(proof.MismatchError(s.key, "md5", what, second, "the destination", s.sums[i]))
	s.Learned.noteUnannouncedFailure(s.Node.Now()) // The part is now sent with its MD5.
	s.parts[i] = store.Part{}
	s.progress.Add(-length, 0)
	return s.send(ctx)
}
