// Package shortlived marks the spool segments that may be swept soon after they become unused. A
// watching job writes several segments per second, and commits each one immediately.
package shortlived

import (
	"context"
	"os"
	"slices"
	"time"
)

// HeadStart is how much earlier than other segments a marked one may be swept. Others are kept for an hour.
const HeadStart = 55 * time.Minute

// mark is a skippable zstd frame (RFC 8878, section 3.1.2), which decoders ignore.
const mark = "\x50\x2a\x4d\x18\x0b\x00\x00\x00short-lived"

// Spool stores compressed segments. It is the same interface as record.Spool.
type Spool interface {
	Put(ctx context.Context, data []byte) ([32]byte, error)
	Get(ctx context.Context, name [32]byte) ([]byte, error)
}

// Marking is a Spool that marks every segment that it stores.
type Marking struct{ Spool }

// Put implements Spool.
func (m Marking) Put(ctx context.Context, data []byte) ([32]byte, error) {
	return m.Spool.Put(ctx, append(slices.Clip(data), mark...))
}

// IsMarked reports whether the file of a segment, which has the given size, is readable and marked.
func IsMarked(path string, size int64) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	end := make([]byte, len(mark))
	_, err = f.ReadAt(end, size-int64(len(mark)))
	return err == nil && string(end) == mark
}
