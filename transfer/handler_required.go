package transfer

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// requiredHandler counts a name in the job's list as missing if it has one of Options.MissingReasons.
type requiredHandler struct{ handler.Handler }

// Handle implements handler.Handler.
func (h requiredHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.Handler.Handle(ctx, k)
	if err != nil || done.Record.Outcome != record.Filtered {
		return done, err
	}
	if it, w := itemOf(k); slices.Contains(w.job.MissingReasons, done.Record.Reason) {
		return w.settle(it.src, record.Vanished, done.Record.Reason), nil
	}
	return done, nil
}
