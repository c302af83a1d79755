package follow

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/internal/change"
)

// keySetBits is the size of a keySet, which then takes 512 KiB. With a million keys, one lookup in five
// is a false positive.
const keySetBits = 1 << 22

// maxSparseBits is the number of bits up to which a keySet stores their positions instead.
const maxSparseBits = 8192

var keySetSeed = maphash.MakeSeed()

// keySet is a Bloom filter with one hash function. The zero value is empty.
type keySet struct {
	sparse map[uint32]struct{} // the bits that are set, while words is nil
	words  []uint64
}

func bitOf(c change.Change) uint32 {
	c.NewestOnly = false // Only the key counts.
	return uint32(maphash.Comparable(keySetSeed, c) % keySetBits)
}

func (s *keySet) add(bit uint32) {
	if len(s.sparse) == maxSparseBits {
		s.words = make([]uint64, keySetBits/64)
		for old := range s.sparse {
			s.words[old/64] |= 1 << (old % 64)
		}
		s.sparse = nil
	}
	switch {
	case s.words != nil:
		s.words[bit/64] |= 1 << (bit % 64)
	case s.sparse == nil:
		s.sparse = map[uint32]struct{}{bit: {}}
	default:
		s.sparse[bit] = struct{}{}
	}
}

func (s *keySet) has(bit uint32) bool {
	if s.words != nil {
		return s.words[bit/64]&(1<<(bit%64)) != 0
	}
	_, found := s.sparse[bit]
	return found
}

// reportedKeys remembers the keys that events have named under this leader. It may mistake another
// key for one of them, but forgets none before the second call of age. The zero value is empty, and
// it is safe for concurrent use.
type reportedKeys struct {
	// losses counts the occasions on which events may have been lost. Each also opens a gap.
	losses atomic.Int64

	mu           sync.Mutex
	newer, older keySet
}

func (r *reportedKeys) add(changes []change.Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range changes {
		r.newer.add(bitOf(c))
	}
}

func (r *reportedKeys) mayHave(c change.Change) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	bit := bitOf(c)
	return r.newer.has(bit) || r.older.has(bit)
}

// age forgets the keys that were last added before its previous call.
func (r *reportedKeys) age() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.older, r.newer = r.newer, keySet{}
}
