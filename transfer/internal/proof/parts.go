package proof

import (
	"context"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file compares content with a multipart ETag, which does not give the size of its parts. A file
// on a local disk is first hashed in parts of the likeliest size, all at once. Any other object is read
// once and in order, and gets an MD5 for each likely size.

// PartSizeHint remembers how the latest comparison with a multipart ETag has ended, because most buckets
// were written with one part size. A nil hint remembers nothing. It is safe for concurrent use.
type PartSizeHint struct {
	size   atomic.Int64 // the latest part size that has matched, in bytes; 0 if none has
	missed atomic.Bool  // the latest object has matched with no size
}

// note records the part size with which an object has matched, or 0 if it has not.
func (h *PartSizeHint) note(part int64) {
	if h == nil {
		return
	}
	h.missed.Store(part == 0)
	if part > 0 {
		h.size.Store(part)
	}
}

func (h *PartSizeHint) latest() (part int64, missed bool) {
	if h == nil {
		return 0, false
	}
	return h.size.Load(), h.missed.Load()
}

// readAgainstETag is ReadSums for an object that can be compared only with the given multipart ETag.
// If the content does not match, the result has its MD5.
func (c Reader) readAgainstETag(ctx context.Context, s request.Store, o *store.Object,
	etag string) (store.Checksums, error) {
	latest, missed := c.Hint.latest()
	sizes := checksum.LikelyPartSizes(o.Size, etag, latest, c.PartSize, c.Tuning.PartSize)
	if !missed && c.triesPartsFirst(s, o, sizes) {
		sums, err := c.readParts(ctx, s, o, sizes[0])
		if err != nil || sums.PartsMD5 == etag {
			return sums, err
		}
		c.count(int(-o.Size)) // The object is read again.
		sizes = sizes[1:]
	}
	var matcher *checksum.ETagMatcher
	err := c.Requests.RetryRead(ctx, func() error {
		matcher = checksum.NewETagMatcherOf(o.Size, etag, sizes).WithMD5()
		return c.readInto(ctx, s, o, wholeOf(s, o), o.Size, matcher.Add)
	})
	if err != nil {
		return store.Checksums{}, err
	}
	if part := matcher.MatchingPart(); part < o.Size { // A single part shows nothing about others.
		c.Hint.note(part)
	}
	return store.Checksums{MD5: matcher.MD5(), PartsMD5: matcher.Match()}, nil
}

// triesPartsFirst reports whether o should be hashed in concurrent parts of the first of the sizes.
func (c Reader) triesPartsFirst(s request.Store, o *store.Object, sizes []int64) bool {
	switch {
	case c.WithMD5: // That needs a read in order, which can try all sizes too.
		return false
	case len(sizes) == 0, sizes[0] >= o.Size:
		return false
	case sizes[0] < c.Tuning.PartMin: // The parts are not worth a read each.
		return false
	}
	// Over a network, a wrong guess would transfer the object twice.
	disk, ok := s.Raw.(store.LocalReader)
	return ok && disk.ReadsLocally()
}

// readParts reads o in concurrent parts of the given size in bytes, and returns its multipart ETag. It
// adds a CRC, because a record needs a checksum that can also prove a difference.
func (c Reader) readParts(ctx context.Context, s request.Store, o *store.Object, size int64) (store.Checksums, error) {
	parts := make([]store.Part, (o.Size+size-1)/size)
	err := c.Requests.Parallel(ctx, len(parts), size, func(ctx context.Context, requests request.Client, i int) (err error) {
		off := int64(i) * size
		opts := store.OpenOptions{Offset: off, Length: min(size, o.Size-off), IfMatch: o.ETag, Size: o.Size}
		parts[i].Size = opts.Length
		parts[i].Sums, err = c.hashRange(ctx, s.With(requests), o, opts, checksum.Set{MD5: true, CRC64NVME: true})
		return err
	})
	if err != nil {
		return store.Checksums{}, err
	}
	return checksum.CombineParts(parts), nil
}
