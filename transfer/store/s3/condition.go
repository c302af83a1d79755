package s3

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// conditions tracks whether the endpoint supports conditional writes.
type conditions struct {
	state atomic.Uint32
	first *probeGate
	forms sync.Map                            // the spelling that has worked, by conditionUse
	next  nextAttempts[string, sentCondition] // by key
}

// refusesConditions reports whether err could come from a server that does not support conditional
// writes. Some such servers give no reason.
func refusesConditions(err error) bool {
	return store.ClassOf(err) == store.Permanent && !isAboutObject(err)
}

// conditionHolds sends a HEAD request and returns an error of class Precondition if c does not
// hold.
func (s *Store) conditionHolds(ctx context.Context, op, key string, c store.Condition) error {
	now, err := s.head(ctx, op, key, "")
	absent := store.ClassOf(err) == store.NotFound
	switch {
	case err != nil && !absent:
		return err
	case c.Absent && absent, c.ETag != "" && !absent && now.ETag == c.ETag:
		return nil
	}
	return preconditionFailed(op, key)
}

// preconditionFailed returns the error for a condition that was checked with a HEAD request.
func preconditionFailed(op, key string) error {
	return &store.Error{Op: op, Key: key, Class: store.Precondition, Code: "PreconditionFailed", Err: errors.New(http.StatusText(http.StatusPreconditionFailed))}
}
