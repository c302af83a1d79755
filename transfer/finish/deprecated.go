package finish

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/listing"
)

// defaultWorkers is the number of keys in progress at a time if Task.Admit is nil.
const defaultWorkers = 8

// supportEarlierCallers derives the inputs that a caller of release 0.9.0 does not set from those that it does.
// The caller must call the returned function, even after an error.
func (t *Task) supportEarlierCallers() (cleanUp func(), err error) {
	if t.Checkpoints == nil {
		t.Checkpoints = &Checkpoints{Now: time.Now}
	}
	if t.Admit == nil {
		t.Admit = admitAtMost(defaultWorkers)
	}
	if t.List == nil {
		t.List = func(string) *listing.Joiner { return t.Join }
	}
	if t.Keys == nil {
		return func() {}, nil
	}
	t.Selected = NewKeys()
	return t.Selected.Close, t.Keys(t.selectKey)
}

// selectKey adds a key of a key list to t.Selected.
func (t *Task) selectKey(key string) error {
	if t.Filter.KeyReason(key) != "" {
		return nil
	}
	if t.HardLinks {
		if err := t.Selected.AddName(key); err != nil {
			return err
		}
	}
	return t.Selected.AddDirs(key)
}

// admitAtMost returns a value for Task.Admit that admits n keys at a time.
func admitAtMost(n int) func(context.Context) (release func(), err error) {
	admitted := make(chan struct{}, n)
	return func(ctx context.Context) (func(), error) {
		select {
		case admitted <- struct{}{}:
			return func() { <-admitted }, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
