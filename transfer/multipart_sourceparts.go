package transfer

import (
	"context"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// partSizer is a source that can report how a multipart object was divided.
type partSizer interface {
	// FirstPartSize returns the size in bytes of the first part of the object with the given ETag,
	// or 0 if that is unknown.
	FirstPartSize(ctx context.Context, key, etag string) (int64, error)
}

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
// several multiples of Tuning.PartUnit give the number of parts in its ETag.
func (s sourceReader) asksPartSize() bool {
	_, ok := s.job.Source.(partSizer)
	n, t := partCount(s.src.Sums), &s.engine.Tuning
	if !ok || n < 2 {
		return false
	}
	smallest := ceilDiv(ceilDiv(s.src.Size, n), t.PartUnit) * t.PartUnit
	return smallest <= t.PartMax && ceilDiv(s.src.Size, smallest+t.PartUnit) == n
}

// loadPartSize asks the source for the object's part size if the ETag leaves it open. Only parts of
// that size can be checked against the ETag. If the request fails, the size is guessed as for a
// source that cannot be asked.
func (s sourceReader) loadPartSize(ctx context.Context) error {
	s.partSize = 0
	if !s.asksPartSize() {
		return nil
	}
	size, err := s.job.Source.(partSizer).FirstPartSize(s.requests.WithHooks(ctx), s.src.Name(), s.src.ETag)
	if request.IsAborted(err) {
		return err
	}
	s.partSize = size
	return nil
}
