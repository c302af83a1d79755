package transfer

import (
	"context"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// unansweredSource is a source whose reads end only when they are canceled.
type unansweredSource struct{ store.Source }

func (unansweredSource) Open(ctx context.Context, _ string, _ store.OpenOptions) (io.ReadCloser, store.Object, error) {
	<-ctx.Done()
	return nil, store.Object{}, ctx.Err()
}

func TestEarlyReadEndsWithItsCopy(t *testing.T) {
	source := request.Plain(unansweredSource{}).Source()
	pending := source.StartOpen(t.Context(), "a", store.OpenOptions{})
	copying, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := source.FinishOpen(copying, pending); !request.IsAborted(err) {
		t.Errorf("FinishOpen = %v, want a cancellation", err)
	}
}

func TestEarlyReadIsOnlyForSmallNewObjects(t *testing.T) {
	for name, change := range map[string]func(*scanEntry){
		"extra":     func(l *scanEntry) { l.src = nil },
		"filtered":  func(l *scanEntry) { l.reason = "excluded" },
		"undecided": func(l *scanEntry) { l.verdict = compare.Undecided },
		"link":      func(l *scanEntry) { l.src.Kind = store.KindSymlink },
		"archived":  func(l *scanEntry) { l.src.Archived = true },
		"no ETag":   func(l *scanEntry) { l.src.ETag = "" },
		"empty":     func(l *scanEntry) { l.src.Size = 0 },
		"large":     func(l *scanEntry) { l.src.Size++ },
	} {
		l := scanEntry{src: &store.Object{Key: "a", ETag: "1", Size: maxEarlySize}, verdict: compare.Absent}
		before := l.isWorthEarlyRead()
		change(&l)
		if after := l.isWorthEarlyRead(); !before || after {
			t.Errorf("%s: isWorthEarlyRead = %v before the change and %v after it, want true and false", name, before, after)
		}
	}
}
