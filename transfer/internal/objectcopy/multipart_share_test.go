package objectcopy

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestHalve: what is left decides whether and where an object is divided, at its end too.
func TestHalve(t *testing.T) {
	const o, b, a, r = partPending, partStarted, partRemote, partRemoteDone
	for _, tc := range []struct {
		name       string
		states     []partState // of parts of 100 bytes, the last one 50
		min, piece int64
		first, end int // 0, 0: not divided
	}{
		{"all", []partState{o, o, o, o, o, o}, 500, 100, 3, 6},
		{"no more than the least", []partState{o, o, o, o, o, o}, 550, 100, 0, 0},
		{"one byte more than the least", []partState{o, o, o, o, o, o}, 549, 100, 3, 6},
		{"no more than a piece", []partState{b, b, o, o, o, o}, 100, 350, 0, 0},
		{"one byte more than a piece", []partState{b, b, o, o, o, o}, 100, 349, 4, 6},
		{"what others have counts as left", []partState{b, o, o, a, a, a}, 449, 100, 2, 3},
		{"what others sent does not", []partState{b, o, o, r, r, r}, 449, 100, 0, 0},
		{"an odd number", []partState{b, o, o, o, o, o}, 100, 100, 4, 6},
		{"one part", []partState{b, b, b, b, o, b}, 0, 50, 0, 0},
		{"two parts", []partState{b, b, b, b, o, o}, 0, 50, 5, 6},
		{"the upper ones lie apart", []partState{o, o, o, o, b, o}, 0, 50, 5, 6},
		{"a gap at the end", []partState{o, o, o, o, b, b}, 0, 50, 2, 4},
		{"none", []partState{b, b, a, a, r, b}, 0, 50, 0, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			bench := newCopyBench(t, memstore.New(), memstore.Multipart{Store: memstore.New()})
			bench.node.Tuning.SharePiece = tc.piece
			m := &multipart{copier: &copier{Env: &Env{Node: bench.node}}, plan: cutParts(550, 100)}
			m.reset(6, 100)
			copy(m.states, tc.states)
			m.minShareBytes = tc.min
			first, end, ok := m.takeUpper(0)
			if first != tc.first || end != tc.end || ok != (tc.end > 0) {
				t.Errorf("takeUpper(0) = [%d, %d), %v, want [%d, %d), %v", first, end, ok, tc.first, tc.end, tc.end > 0)
			}
			for i := range m.states {
				if want := i >= tc.first && i < tc.end || tc.states[i] == partRemote; want != (m.states[i] == partRemote) {
					t.Errorf("part %d is in state %d", i, m.states[i])
				}
			}
		})
	}
}

// ending is a lease whose task can be asked to end, or lose it.
type ending struct {
	request.NoLease
	stop chan struct{}
}

func (e ending) Stopping() <-chan struct{} { return e.stop }

// waysToEnd are how a task ends before its work is done: it is asked to, or its context is cancelled with a cause.
var waysToEnd = map[string]func(stop chan struct{}, cancel context.CancelCauseFunc){
	"stopped":   func(stop chan struct{}, _ context.CancelCauseFunc) { close(stop) },
	"fenced":    func(_ chan struct{}, cancel context.CancelCauseFunc) { cancel(limit.ErrFenced) },
	"cancelled": func(_ chan struct{}, cancel context.CancelCauseFunc) { cancel(nil) },
}

// TestSharedPartsOfOutagesEnd ends the owner of an upload while it waits to get its slot back during an
// outage. The slot that its caller gives back is counted all the same.
func TestSharedPartsOfOutagesEnd(t *testing.T) {
	for name, end := range waysToEnd {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newCopyBench(t, memstore.New(), memstore.New())
				ctx, cancel := context.WithCancelCause(t.Context())
				lease := ending{stop: make(chan struct{})}
				m := &multipart{copier: newCopier(b.env(lease), Request{Source: &store.Object{}})}
				m.states = []partState{partRemote}
				if !b.node.Slots.TryAcquire(b.job.JobID) {
					t.Fatal("no slot")
				}
				b.node.Slots.Suspend(b.job.JobID)
				time.AfterFunc(time.Second, func() { end(lease.stop, cancel) })
				time.AfterFunc(time.Hour, func() { b.node.Slots.Resume(b.job.JobID) })
				began := time.Now()
				if _, err := m.collectShares(ctx); err == nil || time.Since(began) > 2*time.Second {
					t.Errorf("collectShares() error = %v after %v, want an error within 2s", err, time.Since(began))
				}
				b.node.Slots.Release(b.job.JobID)
				time.Sleep(2 * time.Hour)
				if n := b.node.Slots.InUse(); n != 0 {
					t.Errorf("%d slots are in use", n)
				}
			})
		})
	}
}
