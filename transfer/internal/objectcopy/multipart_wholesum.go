package objectcopy

import (
	"context"
	"encoding"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// wholeSum hashes an object in order while its parts are read concurrently. It is needed if the
// source reports no checksum that can be combined from those of the parts.
//
// A part is added to the hash after all earlier parts. Until then its content stays in memory or,
// if no buffer is available, it is not read until its turn. The next part in order therefore never
// waits for a later one.
type wholeSum struct {
	mu     sync.Mutex
	sum    *checksum.Hasher // the hash of the parts added so far
	next   int              // the index of the next part to add
	served int              // parts below this index have a buffer or will be streamed
	added  []string         // the CRC64NVME of each added part, in case it is read again for a retry
	// gap is true if the next part to add is not read in this round, so that no more parts can be
	// added.
	gap     bool
	changed chan struct{} // closed and replaced when any field changes
}

func newWholeSum(told store.Checksums) *wholeSum {
	sum := checksum.NewChainHasher(checksum.SetOf(told))
	return &wholeSum{sum: sum, changed: make(chan struct{})}
}

// at returns the hasher to add part i to if it is that part's turn, and otherwise a channel that is
// closed at the next change. Both are nil if the part must not be added, because it already was or
// there is a gap before it.
func (w *wholeSum) at(i int) (to *checksum.Hasher, news <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case i < w.next || w.gap:
		return nil, nil
	case i == w.next:
		return w.sum.Clone(), nil
	}
	return nil, w.changed
}

// awaitTurn waits until the method at returns a final result for part i, and returns the hasher. It
// fails early, so that the caller releases its buffer, if there is an outage or parts exceed their
// share of the buffer pool.
func (w *wholeSum) awaitTurn(ctx context.Context, requests request.Client, i int) (to *checksum.Hasher, err error) {
	if w == nil {
		return nil, nil
	}
	look := time.NewTicker(time.Second)
	defer look.Stop()
	for {
		to, news := w.at(i)
		if news == nil {
			return to, nil
		}
		select {
		case <-news:
		case <-look.C:
			if err := requests.CheckMemory(); err != nil {
				return nil, err
			}
		case <-ctx.Done():
			return nil, request.Canceled(context.Cause(ctx))
		}
	}
}

// awaitMemoryTurn waits until the parts before i have their buffers. Calling the returned function
// lets the next part request one. Buffers must go to the parts in order, because a part keeps its
// buffer until all earlier parts are hashed. As a result, each object has only one part waiting for
// memory, and objects take turns.
func (w *wholeSum) awaitMemoryTurn(ctx context.Context, i int) (served func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i > max(w.served, w.next) && !w.gap && ctx.Err() == nil {
		news := w.changed
		w.mu.Unlock()
		select {
		case <-news:
		case <-ctx.Done():
		}
		w.mu.Lock()
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.served = max(w.served, i+1)
		w.broadcast()
	}
}

// add stores sum as the hash of all parts up to and including i. The argument read is the CRC64NVME
// of part i. If the part was added before, add returns an error unless its content is the same.
func (w *wholeSum) add(i int, sum *checksum.Hasher, read string) error {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i < w.next && w.added[i] != read {
		return sourceErr(&store.Error{Op: "read", Class: store.Mismatch, Err: fmt.Errorf("part %d was read twice with different content", i+1)})
	}
	if i == w.next && sum != nil {
		w.sum, w.next, w.added = sum, i+1, append(w.added, read)
		w.broadcast()
	}
	return nil
}

// skip records that part i will not be read in this round.
func (w *wholeSum) skip(i int) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i >= w.next && !w.gap {
		w.gap = true
		w.broadcast()
	}
}

// nextRound starts another round and returns the index of its first part.
func (w *wholeSum) nextRound() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gap = false
	return w.next
}

// wholeState is the serialized form of a wholeSum in a checkpoint.
type wholeState struct {
	Hash  []byte   `json:"hash"`
	Added [][]byte `json:"added"`
}

// count returns the number of parts added so far.
func (w *wholeSum) count() int {
	if w == nil {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next
}

func (w *wholeSum) state() (s wholeState, err error) {
	if w == nil {
		return s, nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, crc := range w.added {
		s.Added = append(s.Added, []byte(crc))
	}
	s.Hash, err = w.sum.Hash().(encoding.BinaryMarshaler).MarshalBinary()
	return s, err
}

// restore loads a saved state, and must be called before any part is added. It returns an error if
// the state is for a different hash algorithm.
func (w *wholeSum) restore(s wholeState) error {
	if w == nil {
		return nil
	}
	if err := w.sum.Hash().(encoding.BinaryUnmarshaler).UnmarshalBinary(s.Hash); err != nil {
		return err
	}
	for _, crc := range s.Added {
		w.added = append(w.added, string(crc))
	}
	w.next = len(w.added)
	return nil
}

// broadcast wakes the parts that are waiting for their turn. The caller must hold w.mu.
func (w *wholeSum) broadcast() {
	close(w.changed)
	w.changed = make(chan struct{})
}

// initWholeSum sets up in-order hashing if it is needed. Parts that a previous owner sent after its
// last checkpoint must then be read again, so none of them is accepted without being read.
func (m *multipart) initWholeSum() {
	m.whole = nil
	if m.needsWholeSum() && !m.plan.sameParts {
		m.whole, m.trustHeld = newWholeSum(m.src.Sums), false
	}
}

// eachPart calls the function work for each part, starting at the given index. The calls are
// concurrent, unless the parts are both hashed in order and streamed because of a bandwidth limit.
func (m *multipart) eachPart(ctx context.Context, first int, work func(partSender, context.Context) error) error {
	count, from := m.plan.n-first, func(ctx context.Context, requests request.Client, i int) error {
		defer m.whole.skip(first + i) // unblocks later parts if this one was not added
		return work(m.part(first+i, requests), ctx)
	}
	if m.whole == nil || !m.mustStream() {
		return m.inParallel(ctx, count, from)
	}
	for i := range count {
		if err := store.CatchPanic(func() error { return from(ctx, m.Requests, i) }); err != nil {
			return err
		}
	}
	return nil
}

// mustStream reports whether a part would take more than half a second under the bandwidth limit.
// Parts that are hashed in order tend to be sent together, so their threshold is halved.
func (m *multipart) mustStream() bool {
	most := m.Requests.MaxBurst()
	if m.whole != nil {
		most /= 2
	}
	if c, ok := m.uploader.(store.SumChooser); ok && c.WantSums().ListsAnnounced {
		// allow a one-second burst, because a streamed part would be resent after a crash
		return m.plan.part/2 > most
	}
	return m.plan.part > most
}

// buffer returns a buffer for the part, or nil if the part should be streamed. A part that is
// hashed in order loses nothing by waiting for its turn, so its timeout starts only then.
func (s partSender) buffer(ctx context.Context, length int64) []byte {
	if s.whole != nil {
		defer s.whole.awaitMemoryTurn(ctx, s.index)()
		if content := s.bufferBeforeTurn(ctx, length); content != nil {
			return content
		}
	}
	return s.Requests.Memory().TryPart(ctx, length, s.Node.Now, s.Node.Tuning)
}

// bufferBeforeTurn waits for a buffer, and gives up when it is the part's turn to be hashed.
func (s partSender) bufferBeforeTurn(ctx context.Context, length int64) []byte {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	whole := s.whole // a restarted upload replaces s.whole, possibly before this wait ends
	go func() {
		defer cancel()
		_, _ = whole.awaitTurn(ctx, s.Requests, s.index)
	}()
	return s.Requests.Memory().WaitPart(ctx, length, s.Node.Tuning)
}

// hashConcurrently adds a buffered part to the whole-object hash while the part is being sent. The
// argument crc is the part's CRC64NVME. The caller must pass the result of the send to the returned
// function, which waits for the hashing to finish.
func (s partSender) hashConcurrently(ctx context.Context, content []byte, crc string) (end func(sent error) error) {
	if s.whole == nil {
		return func(sent error) error { return sent }
	}
	ctx, cancel := context.WithCancel(ctx)
	added := make(chan error, 1)
	go func() {
		added <- store.CatchPanic(func() error {
			sum, err := s.whole.awaitTurn(ctx, s.Requests, s.index)
			if err != nil {
				return err
			}
			if sum != nil {
				sum.Add(content)
			}
			return s.whole.add(s.index, sum, crc)
		})
	}()
	return func(sent error) error {
		defer cancel()
		if sent != nil {
			cancel()
		}
		if err := <-added; sent == nil {
			return err
		}
		return sent
	}
}

// awaitTurn waits until the part may be read, and returns the hasher to add it to. It fails if the
// task was asked to stop, so that no new part starts.
func (s partSender) awaitTurn(ctx context.Context) (to *checksum.Hasher, err error) {
	to, err = s.whole.awaitTurn(ctx, s.Requests, s.index)
	if err == nil && s.whole != nil && s.stopping() {
		err = request.Canceled(limit.ErrStopped)
	}
	return to, err
}

// readInTurn reads the part from the source without sending it, and passes its checksums to the
// function keep. If that returns true, the part is added to the whole-object hash and its bytes are
// counted in progress.
func (s partSender) readInTurn(ctx context.Context, want checksum.Set, progress Progress, keep func(store.Checksums) bool) error {
	return s.Requests.RetryRead(ctx, func() error {
		sum, err := s.awaitTurn(ctx)
		if err != nil {
			return err
		}
		off, length := s.plan.span(s.index)
		read := int64(0)
		sums, err := s.source.hashRange(ctx, off, length, s.wantInOrder(want), func(p []byte, _ int64) error {
			read += progress.Add(int64(len(p)), 0)
			if sum != nil {
				sum.Add(p)
			}
			return nil
		})
		if err != nil || !keep(sums) {
			progress.Add(-read, 0)
			return err
		}
		return s.whole.add(s.index, sum, sums.CRC64NVME)
	})
}

// wantInOrder adds CRC64NVME to w if the parts are hashed in order. That checksum detects whether a
// part differs when it is read again.
func (m *multipart) wantInOrder(w checksum.Set) checksum.Set {
	w.CRC64NVME = w.CRC64NVME || m.whole != nil
	return w
}

// sumRest rereads the parts that were not hashed when they were sent. These are the parts that
// other nodes sent for a previous owner, and all parts after them.
func (m *multipart) sumRest(ctx context.Context) error {
	if m.whole == nil {
		return nil
	}
	return m.eachPart(ctx, m.whole.nextRound(), partSender.rehash)
}

// rehash rereads a part that was already sent, to add it to the whole-object hash.
func (s partSender) rehash(ctx context.Context) error {
	differs := false
	err := s.readInTurn(ctx, checksum.SetOf(s.sums[s.index]), noProgress{}, func(sums store.Checksums) bool {
		equal, _, _ := sums.Match(s.sums[s.index])
		differs = !equal
		return equal
	})
	if err == nil && differs {
		return sourceErr(&store.Error{Op: "verify", Key: s.key, Class: store.Mismatch, Err: errors.New("the data sent differs from the source")})
	}
	return err
}

// wholeSums returns the whole-object checksum if the parts were hashed in order, and no checksums
// otherwise.
func (m *multipart) wholeSums() store.Checksums {
	if m.whole == nil {
		return store.Checksums{}
	}
	return m.whole.sum.Sums()
}
