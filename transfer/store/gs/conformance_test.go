package gs

import (
	"net/url"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// openAt opens a place at a server without credentials, with options NAME, VALUE, ...
func openAt(t testing.TB, server, bucket, path string, role store.Role, more ...string) store.Destination {
	t.Helper()
	opts := url.Values{"endpoint": {server}, "anonymous": {"true"}}
	for i := 0; i < len(more); i += 2 {
		opts.Set(more[i], more[i+1])
	}
	loc := store.Location{Scheme: "gs", Bucket: bucket, Path: path, Options: opts}
	d, err := Open(t.Context(), store.Config{Location: loc, Role: role, Concurrency: 32})
	if err != nil {
		t.Fatalf("opening %s: error = %v, want nil", loc, err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}
