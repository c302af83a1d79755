package ctl

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	outageTimeout = 2 * time.Minute // how long retryTransient keeps trying
	outageRetry   = 500 * time.Millisecond
)

// retryTransient repeats a request while the node restarts or the cluster elects a leader. It must
// be safe to repeat the request. The timeout starts at the first failure, because a request such as
// the download of a report may run for longer than that.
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
		if time.Since(failingSince) > outageTimeout || !tick.Sleep(ctx, outageRetry) {
			return result, err
		}
	}
}
