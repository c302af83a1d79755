package batchdelete

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

type anyKey struct{ store.BatchDeleter }

func (anyKey) CanBatchDelete(string) bool { return true }

func TestOnlyFailedBatchesAreBypassed(t *testing.T) {
	throttled := &store.Error{Class: store.Throttled}
	for e, want := range map[*Entry]int{{Deleted: true}: 0, {Err: throttled}: 0, {}: missPenalty} {
		d := Deleter{store: anyKey{}}
		d.noteMisses([]*Entry{e})
		bypassed := 0
		for range 2 * missPenalty {
			if !d.Accepts(&store.Object{ETag: "a"}) {
				bypassed++
			}
		}
		if bypassed != want {
			t.Errorf("after a batch of %+v, %d keys bypass the batches, want %d", e, bypassed, want)
		}
	}
}
