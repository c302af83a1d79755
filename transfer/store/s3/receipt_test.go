package s3

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestReceiptShowsUnansweredRequests(t *testing.T) {
	for _, c := range []struct {
		status     int
		code       string // "" for a response without a body
		unanswered bool
	}{
		{http.StatusNoContent, "", false},
		{http.StatusAccepted, "", true},
		{http.StatusBadGateway, "", true},
		{http.StatusGatewayTimeout, "", true},
		{http.StatusServiceUnavailable, "", false},
		{http.StatusNotFound, "NoSuchKey", false},
		{http.StatusNotImplemented, "NotImplemented", false},
	} {
		var deletions atomic.Int32
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Etag", `"e"`)
			w.Header().Set("Content-Type", "application/xml")
			switch {
			case r.Method != http.MethodDelete:
				w.Header().Set("Content-Length", "0")
			case deletions.Add(1) == 1:
				w.WriteHeader(c.status)
				if c.code != "" {
					fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", c.code)
				}
			}
		})
		s.routeChecked.Store(true)
		var receipt store.Receipt
		if err := s.DeleteIf(receipt.Watch(t.Context()), "k", "e"); receipt.Unanswered() != c.unanswered {
			t.Errorf("status %d, code %q: DeleteIf() = %v and Unanswered() = %v, want %v",
				c.status, c.code, err, receipt.Unanswered(), c.unanswered)
		}
	}
}
