package transfer

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxFutileRereads bounds the extra traffic for a source whose multipart ETags never match.
const maxFutileRereads = 10

// rereadPolicy decides whether a mismatch with a source's multipart ETag is worth a second read.
type rereadPolicy struct {
	useful atomic.Bool  // a multipart ETag has matched, or a second read has found corruption
	futile atomic.Int64 // the number of objects whose second read equaled the first
}

func (p *rereadPolicy) allows() bool { return p.useful.Load() || p.futile.Load() < maxFutileRereads }

// checkMultipartETag handles data that has as many parts as the source's multipart ETag, but does not
// match it. That does not prove corruption, because the source's parts may have had other sizes, or its
// ETags may be nonstandard. The parts are therefore read again, and the result is an error of class
// Mismatch if one of them differs. checkSums must have been called first.
func (s sourceReader) checkMultipartETag(ctx context.Context, sums store.Checksums, parts []readPiece) error {
	if s.job.Verify != "checksum" || sums.PartsMD5 == "" || partCount(sums) != partCount(s.src.Sums) {
		return nil
	}
	s.res.etagMismatch = "" // an earlier attempt may have read other data
	policy := &s.job.learned.rereads
	if sums.PartsMD5 == s.src.Sums.PartsMD5 {
		policy.useful.Store(true)
	}
	if s.res.SourceChecked != "" {
		return nil
	}
	reread := policy.allows()
	if reread {
		err := s.inParallel(ctx, len(parts), func(ctx context.Context, requests request.Client, i int) error {
			return s.with(requests).compareWithSecondRead(ctx, &parts[i])
		})
		if err != nil {
			return err
		}
		policy.futile.Add(1)
	}
	s.res.etagMismatch = record.ETagMismatchReason(reread)
	s.engine.Log.Warn("the data does not match the source's multipart ETag; the object has other part sizes "+
		"or a nonstandard ETag, or is corrupt", "job", s.job.ID, "key", s.key, "read_twice", reread)
	return nil
}

// compareWithSecondRead reads a piece again, and returns an error of class Mismatch if it differs.
func (s sourceReader) compareWithSecondRead(ctx context.Context, first *readPiece) error {
	var second store.Checksums
	err := s.requests.Retry(ctx, func() (err error) {
		second, err = s.hashRange(ctx, first.off, first.length, checksum.SetOf(first.sums), func([]byte, int64) error { return nil })
		return err
	})
	if err != nil {
		return err
	}
	if equal, known, by := second.Match(first.sums); known && !equal {
		s.job.learned.rereads.useful.Store(true)
		what := fmt.Sprintf("the data read from offset %d to %d", first.off, first.off+first.length)
		return sourceErr(mismatchError(s.key, by, what, first.sums, "a second read", second))
	}
	return nil
}
