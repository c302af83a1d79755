package follow

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/change"
)

// keySetBits is the size of a keySet, which takes 512 KiB. With a million keys, one lookup in five
// is a false positive.
const keySetBits = 1 << 22

var keySetSeed = maphash.MakeSeed()

// keySet is a Bloom filter with one hash function. A nil set is empty.
type keySet []uint64

func bitOf(c change.Change) (word, mask uint64) {
	c.NewestOnly = false // Only the key counts.
	bit := maphash.Comparable(keySetSeed, c) % keySetBits
	return bit / 64, 1 << (bit % 64)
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
	if r.newer == nil && len(changes) > 0 {
		r.newer = make(keySet, keySetBits/64)
	}
	for _, c := range changes {
		word, mask := bitOf(c)
		r.newer[word] |= mask
	}
}

func (r *reportedKeys) mayHave(c change.Change) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	word, mask := bitOf(c)
	has := func(s keySet) bool { return s != nil && s[word]&mask != 0 }
	return has(r.newer) || has(r.older)
}

// age forgets the keys that were last added before its previous call.
func (r *reportedKeys) age() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.older, r.newer = r.newer, nil
}
