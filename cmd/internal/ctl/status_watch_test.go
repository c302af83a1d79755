//go:build integration

package ctl_test

import (
	"context"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
)

// gated has writes wait until the function returned is called.
func gated(n *treetest.Node) (open func()) {
	gate := make(chan struct{})
	n.Put = func(ctx context.Context, _ string) error { return await(ctx, gate) }
	return func() { close(gate) }
}

// await holds a store back until a gate is closed.
func await(ctx context.Context, gate <-chan struct{}) error {
	select {
	case <-gate:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
