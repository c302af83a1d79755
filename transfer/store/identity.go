package store

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Identifier is a store whose location may resolve to a different directory over time, because file
// systems can be mounted and unmounted.
type Identifier interface {
	// Identity describes the store's root. It is determined on first use, and again when a
	// destination's root is created. The store keeps its root open, so later changes to the path do
	// not affect the result.
	Identity(ctx context.Context) (mount.Identity, error)
	// SamePlace verifies that the location still resolves to the open root. If it does not, the
	// error has class Misconfigured and describes the current directory, and the caller should
	// reopen the store.
	SamePlace(ctx context.Context) error
}
