package transfer

import (
	"context"
	"sync"
)

// UnderwayLedger is a Ledger that is told how far the objects in flight are, so that progress need not wait for their end. It commits nothing.
type UnderwayLedger interface {
	Ledger
	// Underway adds bytes that this task copied or verified, and bytes that are kept as an earlier owner sent them, which took no time.
	// Both are taken back, by negative numbers, when their object ends or starts over.
	Underway(worked, kept int64)
}

// underwayMin is the size from which an object is followed. Smaller ones are counted soon enough by their end.
const underwayMin = 256 << 10

// underway is how far one object is. Its methods do nothing where it is nil.
type underway struct {
	ledger UnderwayLedger
	sides  int64 // that a verification reads; 0 where reading is no progress

	mu                 sync.Mutex
	size, worked, kept int64
}

type underwayKey struct{}

// follow begins to follow an object of that size, where somebody wants to know.
func (t *taskRun) follow(ctx context.Context, size int64) (context.Context, *underway) {
	l, ok := t.ledger.(UnderwayLedger)
	if !ok || size < t.n.Tuning.followedFrom() {
		return ctx, nil
	}
	u := &underway{ledger: l, size: size}
	return context.WithValue(ctx, underwayKey{}, u), u
}

// followedFrom is underwayMin, but every object that goes in parts is followed.
func (t *Tuning) followedFrom() int64 { return min(underwayMin, t.MultipartMin) }

func underwayOf(ctx context.Context) *underway {
	u, _ := ctx.Value(underwayKey{}).(*underway)
	return u
}

// add counts bytes, and returns how many of worked it took: what is sent twice does not make an object more than whole.
func (u *underway) add(worked, kept int64) int64 {
	if u == nil {
		return 0
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	room := u.size - u.worked - u.kept
	kept = min(kept, room)
	worked = max(min(worked, room-kept), -u.worked)
	u.worked, u.kept = u.worked+worked, u.kept+kept
	u.ledger.Underway(worked, kept)
	return worked
}

// verifying says that the object is done when so many sides of it are read.
func (u *underway) verifying(sides int64) {
	if u != nil {
		u.sides = sides
	}
}

// read counts bytes that were read of one side.
func (u *underway) read(n int) {
	if u != nil && u.sides > 0 {
		u.add(int64(n)/u.sides, 0)
	}
}

// restart takes all back.
func (u *underway) restart() {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.ledger.Underway(-u.worked, -u.kept)
	u.worked, u.kept = 0, 0
}

// end takes all back for good: the body of a request that was given up may still be read.
func (u *underway) end() {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.ledger.Underway(-u.worked, -u.kept)
	u.size, u.worked, u.kept = 0, 0, 0
}
