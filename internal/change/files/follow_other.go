//go:build !linux

package files

import (
	"context"

	"github.com/bucketbrigade/brigade/internal/change"
)

// Follow returns an UnavailableError.
func Follow(context.Context, Config, change.Sink) error {
	return UnavailableError("directories can be watched only on Linux")
}
