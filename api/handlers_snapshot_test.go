package api

import (
	"context"
	"fmt"
	"io"
)

// SaveSnapshot implements snapshotSaver.
func (b *bench) SaveSnapshot(_ context.Context, w io.Writer, stale bool) error {
	_, err := fmt.Fprintf(w, "snapshot of %s, stale %v", b.server.state.node, stale)
	return err
}
