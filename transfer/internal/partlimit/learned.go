package partlimit

import (
	"slices"
	"sync"
)

// Learned holds the limits that one destination has shown. The zero value knows none. It is safe for
// concurrent use.
type Learned struct {
	mu        sync.Mutex
	maxParts  int     // 0 if the server has stated no limit
	size      int64   // the part size in bytes that replaces the rejected ones; 0 if there is none
	confirmed bool    // an upload with parts of that size has succeeded
	rejected  []int64 // the part sizes that were rejected before then, in bytes
}

// MaxParts returns the lower of a store's declared number of parts and the learned one.
func (l *Learned) MaxParts(declared int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.maxParts == 0 {
		return declared
	}
	return min(declared, l.maxParts)
}

// LimitParts records that an upload may have at most n parts, and reports whether that is news.
func (l *Learned) LimitParts(n int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.maxParts != 0 && l.maxParts <= n {
		return false
	}
	l.maxParts = n
	return true
}

// Size returns the part size in bytes for new uploads, or 0 if they are free to choose.
func (l *Learned) Size() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.size
}

// RejectSize records that the server has rejected a part size. Unless another size is confirmed or
// being tried, it selects the first of the candidates that has not been rejected.
func (l *Learned) RejectSize(size int64, candidates []int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.confirmed {
		return
	}
	if !slices.Contains(l.rejected, size) {
		l.rejected = append(l.rejected, size)
	}
	if l.size != 0 && l.size != size {
		return
	}
	l.size = 0
	for _, candidate := range candidates {
		if !slices.Contains(l.rejected, candidate) {
			l.size = candidate
			return
		}
	}
}

// ConfirmSize records that an upload with parts of the given size has succeeded. It reports whether
// that has ended the search for a size.
func (l *Learned) ConfirmSize(size int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.confirmed || size != l.size {
		return false
	}
	l.confirmed = true
	return true
}
