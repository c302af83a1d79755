// Package md5lanes computes several MD5 checksums at once on one core. The results equal those of
// crypto/md5, and callers use it in the same way: concurrent writes to different hashes are combined
// into batches of up to 16 streams, with one stream in each lane of a kernel. It requires an amd64
// processor with AVX2, and otherwise calls crypto/md5.
//
// A write may wait for other streams, so that the lanes are filled. The wait is a fraction of the
// time that the stream spends between writes, so a stream that is limited by hashing does not wait.
// For a small input, Sum only yields the processor once.
//
// github.com/minio/md5-simd is based on the same idea, but it copies its input and gathers it word
// by word, which is slow on AMD processors. With 16 streams on a Zen 5, it hashes 2.0 GB per CPU
// second, compared with 5.0 for this package and 0.7 for crypto/md5.
package md5lanes

import (
	"crypto/md5"
	"encoding"
	"encoding/binary"
	"hash"
	"time"
)

//go:generate go run gen.go

// minLaneSize is the smallest input, in bytes, for which it pays to wait for other streams.
const minLaneSize = 16 << 10

// digest wraps a crypto/md5 hash whose blocks may be processed in a lane.
type digest struct {
	plain hash.Hash
	size  uint64
	pace  pace
}

// New returns an MD5 hash.Hash that implements hash.Cloner.
func New() hash.Hash { return &digest{plain: md5.New()} }

// NewChain is like New, for a long stream that has a goroutine of its own and whose data is read
// ahead. Its writes wait for other streams only if the data arrives more slowly than it is hashed.
func NewChain() hash.Hash { return &digest{plain: md5.New(), pace: pace{chain: newChainID()}} }

// Sum returns the MD5 of p.
func Sum(p []byte) [md5.Size]byte {
	if len(p) < minSmallSize || simulated(time.Now()) || shared() == nil {
		return md5.Sum(p)
	}
	if len(p) < minLaneSize {
		return shared().small.sum(p)
	}
	d := digest{plain: md5.New()}
	_, _ = d.Write(p) // Write never fails
	return [md5.Size]byte(d.plain.Sum(nil))
}

// Write implements io.Writer; it never fails.
func (d *digest) Write(p []byte) (int, error) {
	var s *scheduler
	if len(p) >= minLaneSize && !simulated(time.Now()) {
		s = shared()
	}
	d.write(s, p)
	return len(p), nil
}

// write passes the whole blocks of p to s, unless that is nil. p must then be at least two blocks
// long.
func (d *digest) write(s *scheduler, p []byte) {
	head := int(-d.size % md5.BlockSize)
	d.size += uint64(len(p))
	if s != nil {
		end := len(p) - (len(p)-head)%md5.BlockSize
		d.plain.Write(p[:head])
		s.add(d.plain, p[head:end], &d.pace)
		p = p[end:]
	}
	d.plain.Write(p)
}

// simulated reports whether now comes from the clock of package testing/synctest, which has no
// monotonic reading. Goroutines on that clock must not share channels or deadlines with others.
func simulated(now time.Time) bool { return now == now.Round(0) } //nolint:staticcheck // == compares the monotonic readings

// Sum implements hash.Hash.
func (d *digest) Sum(b []byte) []byte { return d.plain.Sum(b) }

// Reset implements hash.Hash.
func (d *digest) Reset() { d.plain.Reset(); d.size = 0 }

// Size implements hash.Hash.
func (d *digest) Size() int { return md5.Size }

// BlockSize implements hash.Hash.
func (d *digest) BlockSize() int { return md5.BlockSize }

// Clone implements hash.Cloner.
func (d *digest) Clone() (hash.Cloner, error) {
	plain, err := d.plain.(hash.Cloner).Clone()
	if err != nil {
		return nil, err
	}
	clone := *d
	clone.plain = plain
	return &clone, nil
}

// MarshalBinary implements encoding.BinaryMarshaler.
func (d *digest) MarshalBinary() ([]byte, error) {
	return d.plain.(encoding.BinaryMarshaler).MarshalBinary()
}

// UnmarshalBinary implements encoding.BinaryUnmarshaler.
func (d *digest) UnmarshalBinary(state []byte) error {
	if err := d.plain.(encoding.BinaryUnmarshaler).UnmarshalBinary(state); err != nil {
		return err
	}
	d.size = binary.BigEndian.Uint64(state[len(state)-8:]) // crypto/md5 ends its state with the length
	return nil
}
