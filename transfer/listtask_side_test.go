package transfer

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestDeniedListingNamesItsStore checks that the error of a task says which store denied a listing.
// The error becomes the reason for which the job is paused, so users need it to pick the right key.
func TestDeniedListingNamesItsStore(t *testing.T) {
	for _, c := range []struct {
		name, side string
		retry      bool
	}{
		{"source before a retry", "source", true},
		{"destination before a retry", "destination", true},
		{"destination after a copy", "destination", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			stores := map[string]*memstore.Store{"source": memstore.New(), "destination": memstore.New()}
			fillStore(stores["source"], 20, 9)
			b := newBench(t, stores["source"], stores["destination"])
			task := b.listTask(c.retry)
			stores[c.side].Fail(memstore.Fault{Op: "list", Times: -1, Err: memstore.Error("list", "", store.Auth, "InvalidAccessKeyId")})
			_, err := b.one(&task)
			if store.ClassOf(err) != store.Auth || !strings.Contains(err.Error(), c.side+": ") {
				t.Errorf("the task ended with %v, want an auth error that names the %s", err, c.side)
			}
		})
	}
}
