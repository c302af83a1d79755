package transfer

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxFutileRereads is the number of consecutive objects that checkMultipartETag may read twice without
// finding corruption. It bounds the extra traffic for a source whose multipart ETags never match.
const maxFutileRereads = 3

// checkMultipartETag handles data that has as many parts as the source's multipart ETag, but does not
// match it. That does not prove corruption, because the source's parts may have had other sizes, or its
// ETags may be nonstandard. The parts are therefore read again, and the result is an error of class
// Mismatch if one of them differs. checkSums must have been called first.
func (s sourceReader) checkMultipartETag(ctx context.Context, sums store.Checksums, parts []readPiece) error {
	futile := &s.job.futileRereads
	if s.job.Verify != "checksum" || sums.PartsMD5 == "" || partCount(sums) != partCount(s.src.Sums) {
		return nil
	}
	if sums.PartsMD5 == s.src.Sums.PartsMD5 {
		futile.Store(0)
		return nil
	}
	if s.res.SourceChecked != "" || futile.Load() >= maxFutileRereads {
		return nil
	}
	err := s.inParallel(ctx, len(parts), func(ctx context.Context, requests request.Client, i int) error {
		return s.with(requests).compareWithSecondRead(ctx, &parts[i])
	})
	if err != nil {
		return err
	}
	s.engine.Log.Warn("two reads gave the same data, but it does not match the source's multipart ETag; "+
		"the object has other part sizes or a nonstandard ETag, or is corrupt", "job", s.job.ID, "key", s.key)
	count := futile.Add(1)
	if count == maxFutileRereads {
		s.engine.Log.Warn("ignoring mismatches with the source's multipart ETags until one of them matches", "job", s.job.ID)
	}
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
		what := fmt.Sprintf("the data read at offset %d", first.off)
		return sourceErr(mismatchError(s.key, by, what, first.sums, "a second read", second))
	}
	return nil
}
