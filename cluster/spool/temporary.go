package spool

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// ErrNotStored is wrapped by the error of Put on a temporary node, if too few permanent nodes
// accepted the segment.
var ErrNotStored = errors.New("cannot store the records on the permanent nodes")

// putOnPeers implements Put on a temporary node.
func (s *Shared) putOnPeers(ctx context.Context, data []byte) ([32]byte, error) {
	name := sha256.Sum256(data)
	if len(data) > MaxSegment {
		return name, fmt.Errorf("put segment: %w: %d bytes, the limit is %d", rpc.ErrTooLarge, len(data), MaxSegment)
	}
	attempts, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	var last error
	for range tick.NowAndEvery(attempts, copyRetryDelay) {
		stored, err := s.sendCopies(attempts, name, data, spoolCopies)
		if enoughCopies(stored, errors.Is(err, ErrNoSuccessor)) {
			return name, nil
		}
		last = err
		if errors.Is(err, ErrFull) {
			break
		}
	}
	if ctx.Err() != nil {
		return name, fmt.Errorf("put segment: %w", ctx.Err())
	}
	return name, fmt.Errorf("%w: %w", ErrNotStored, last)
}

// enoughCopies reports whether a temporary node's segment is as safe as a permanent node's would be.
// One copy suffices only if no other permanent node is running.
func enoughCopies(stored int, noOtherNode bool) bool {
	return stored >= spoolCopies || stored > 0 && noOtherNode
}
