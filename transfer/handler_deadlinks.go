package transfer

import (
	"context"
	"fmt"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// DeadLinkCommitter is a Committer that can keep Advance.DeadLinks.
type DeadLinkCommitter interface {
	Committer
	// KeepsDeadLinks returns false while the cluster has nodes that do not support it. Dead links are
	// then ordinary vanished objects.
	KeepsDeadLinks() bool
}

// deadLinkHandler marks the URLs that the embedded handler finds to have vanished.
type deadLinkHandler struct {
	handler.Handler
	committer DeadLinkCommitter
}

// Handle implements handler.Handler.
func (h deadLinkHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.Handler.Handle(ctx, k)
	if err != nil || done.Record.Outcome != record.Vanished {
		return done, err
	}
	if it, _ := itemOf(k); it.src.Origin != "" && h.committer.KeepsDeadLinks() {
		done.Record.Class, done.Counts.DeadLinks = record.ClassDeadLink, 1
	}
	return done, nil
}

// vanishedReason returns the reason to record for an object whose request failed with err, because
// the source lacks it. For a URL, that is the status of the response.
func vanishedReason(src *store.Object, err error, otherwise string) string {
	status := store.StatusOf(err)
	if src.Origin == "" || status == 0 {
		return otherwise
	}
	return fmt.Sprintf("the server responded with %d %s", status, http.StatusText(status))
}

// retracted returns the counts that take back a key's earlier result, when a retry has settled it again.
func retracted(class string, bytes int64) Counts {
	if class == record.ClassDeadLink {
		return Counts{Vanished: -1, DeadLinks: -1, BytesFound: -bytes}
	}
	return Counts{Failed: -1, BytesFound: -bytes}
}
