package transfer

import (
	"net/http"
	"sync"
	"testing"

	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// pickyServer is an S3 server that rejects some writes without naming a reason, and a job that copies to it.
type pickyServer struct {
	*copyBench
	server  *fakes3.Server
	url     string
	src     *memstore.Store
	onlyMD5 bool // the source has no CRC, so that writes carry an MD5

	lock     sync.Mutex
	rejected []http.Header
	accepted map[string]http.Header // the union of the headers of the accepted writes, by key
}

func (p *pickyServer) open(t *testing.T, prefix string) store.Destination {
	at, err := store.Parse("s3://bucket/" + prefix + "?region=us-east-1&endpoint=" + p.url)
	if err != nil {
		t.Fatal(err)
	}
	keys := store.Credentials{AccessKey: "access", SecretKey: "secret"}
	s, err := s3.Provider().Open(t.Context(), store.Config{Location: at, Role: store.RoleDestination, Concurrency: 4, Credentials: keys})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}
