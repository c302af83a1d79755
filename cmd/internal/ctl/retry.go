package ctl

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

const (
	outageTimeout = 2 * time.Minute // how long retryTransient keeps trying
	outageRetry   = 500 * time.Millisecond
)

// retryTransient repeats a request while the node restarts or the cluster elects a leader. It must
// be safe to repeat the request.
func retryTransient[T any](ctx context.Context, request func() (T, error)) (T, error) {
	var failingSince time.Time
	for {
		result, err := request()
		_, noResponse := errors.AsType[*client.CallError](err)
		if !noResponse && !isTransient(err) && !hasCode(err, client.CodeTooMany) {
			return result, err
		}
		if failingSince.IsZero() {
			failingSince = time.Now()
		}
		if time.Since(failingSince) > outageTimeout || !sleep(ctx, outageRetry) {
			return result, err
		}
	}
}

// sleep waits for d, and reports whether it did so before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
