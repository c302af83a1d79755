package md5lanes

import (
	"crypto/md5"
	"hash"
	"time"
)

// WriteAll writes p to each of the hashes, which must come from New. One goroutine that writes to
// them in turn could never fill more than one lane.
func WriteAll(hashes []hash.Hash, p []byte) {
	if len(hashes) > 1 && len(p) >= minSmallSize && !simulated(time.Now()) {
		if s := shared(); s != nil {
			s.kernels.writeAll(hashes, p)
			return
		}
	}
	for _, h := range hashes {
		h.Write(p)
	}
}

// writeAll gives each hash a lane. p must be at least two blocks long.
func (t *kernelTable) writeAll(hashes []hash.Hash, p []byte) {
	// Each hash first completes its partial block, so the lanes may start at different offsets.
	common := (len(p)/md5.BlockSize - 1) * md5.BlockSize
	saved, works := make([]marshaled, len(hashes)), make([]*work, len(hashes))
	for i, h := range hashes {
		d := h.(*digest)
		head := int(-d.size % md5.BlockSize)
		d.size += uint64(len(p))
		d.plain.Write(p[:head])
		works[i] = &work{state: saved[i].load(d.plain), left: p[head:]}
	}
	best, scratch := t.best[min(len(works), maxLanes)], new(frame)
	for left := common; left > 0; left -= piece {
		best.hash(scratch, works, min(left, piece))
	}
	for i, h := range hashes {
		plain := h.(*digest).plain
		if err := saved[i].store(plain, works[i].state, common); err != nil {
			panic(err) // cannot fail for a state that the hash itself marshaled
		}
		plain.Write(works[i].left)
	}
}
