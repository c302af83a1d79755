package record

import (
	"context"
	"fmt"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Spool stores immutable segments.
type Spool interface {
	// Put durably stores data, which is already compressed and at most 4 MiB. It returns the
	// segment's name, which is its SHA-256.
	Put(ctx context.Context, data []byte) ([32]byte, error)
	// Get returns a segment after verifying it against its name.
	Get(ctx context.Context, name [32]byte) ([]byte, error)
}

// Segment names a blob in the spool.
type Segment struct {
	Name  [32]byte // the SHA-256 of the content
	Lines int64

	// From and To are the bounds of the range from which a scan made a list cut, and Keys is the
	// digest of its keys. Keys is empty if the segment cannot be rebuilt.
	From, To, Keys string
	// First and Last are the lowest and highest keys in a segment of records. They are shortened and
	// redacted; see MayHold.
	First, Last string
	// Totals is the result of Tally.Encode for a segment of records, or "".
	Totals string
}

// MaxSegment is the maximum compressed size of a segment, in bytes.
const MaxSegment = 4 << 20

// MaxDecompressed is the maximum decompressed size of a segment, in bytes. It keeps a corrupt
// segment from exhausting memory.
const MaxDecompressed = 64 << 20

// MaxText is the text size in bytes that keeps a segment below MaxSegment even if it is
// incompressible.
const MaxText = 3 << 20

// compressWindow is the zstd window size in bytes. Lines mostly resemble their neighbors, and the
// usual 4 MiB window would need 8 MiB of memory per segment.
const compressWindow = 256 << 10

// Compress compresses text as one zstd frame. Frames may be concatenated.
func Compress(text []byte) ([]byte, error) {
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(compressWindow), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, fmt.Errorf("start zstd: %w", err)
	}
	defer enc.Close()
	return enc.EncodeAll(text, nil), nil
}

// Decompress decompresses one segment.
func Decompress(data []byte) ([]byte, error) { return DecompressInto(nil, data) }

// DecompressInto is like Decompress, but overwrites and returns buf if that is large enough.
func DecompressInto(buf, data []byte) ([]byte, error) {
	dec, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(MaxDecompressed))
	if err != nil {
		return nil, fmt.Errorf("start zstd: %w", err)
	}
	defer dec.Close()
	text, err := dec.DecodeAll(data, buf[:0])
	if err != nil {
		return nil, fmt.Errorf("decompress segment: %w", err)
	}
	return text, nil
}

// These failure classes describe errors from the spool.
const (
	// SegmentLost means that a task's segment cannot be read and its lines cannot be rebuilt.
	SegmentLost store.Class = "segment lost"
	// ListLost means that the list of keys or URLs that was uploaded with the job cannot be read.
	ListLost store.Class = "list lost"
)

// SpoolError classifies an error of the spool, unless the task was interrupted.
func SpoolError(ctx context.Context, op string, class store.Class, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	return &store.Error{Op: op, Class: class, Err: err}
}

// maxDisplayKey is the length in bytes at which Segment.First and Segment.Last are truncated.
const maxDisplayKey = 100

// displayKey returns a key in the form of Segment.First and Segment.Last.
func displayKey(key string) string {
	key = store.RedactKey(key)
	if len(key) > maxDisplayKey {
		key = key[:maxDisplayKey] + "…"
	}
	return strings.ToValidUTF8(key, "?")
}

// MayHold reports whether a segment with the given First and Last can have a record of key. It relies
// only on the part of each bound that displayKey cannot have changed.
func MayHold(first, last, key string) bool {
	exact := func(bound string) string {
		if i := strings.IndexAny(bound, "?…"); i >= 0 {
			return bound[:i]
		}
		return bound
	}
	last = exact(last)
	return key >= exact(first) && key[:min(len(key), len(last))] <= last
}
