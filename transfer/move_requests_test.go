package transfer

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// openBucket opens the bucket of a fake S3 server.
func openBucket(t *testing.T, url string) store.Destination {
	at, err := store.Parse("s3://bucket/?region=us-east-1&endpoint=" + url)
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

func TestMoveFromAServerWithoutTagsOrConditions(t *testing.T) {
	const objects = 40
	server, url := fakes3.Start(t, fakes3.Habits{})
	source := openBucket(t, url)
	opts := store.PutOptions{Meta: store.Metadata{ContentType: "text/plain"}}
	for i := range objects {
		body := store.Body{Bytes: []byte(moveContent), Size: int64(len(moveContent))}
		if _, err := source.Put(t.Context(), fmt.Sprint("key", i), body, opts); err != nil {
			t.Fatal(err)
		}
	}
	var requests atomic.Int64
	server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
		requests.Add(1)
		rejects := r.URL.Query().Has("tagging") || r.Method == http.MethodDelete && r.Header.Get("If-Match") != ""
		if rejects {
			w.WriteHeader(http.StatusNotImplemented)
			fmt.Fprint(w, "<Error><Code>NotImplemented</Code></Error>")
		}
		return rejects
	})
	m := &moveBench{src: memstore.New(), dst: memstore.New()}
	m.bench = newBench(t, source, m.dst)
	m.n = NewEngine("n1", m.n.Spool, m.n.Log, 2, 32<<20) // The objects in flight add a few requests.
	m.job.Move = moveBetween(m.src, m.dst)
	m.job.Move.AcceptLoss = []string{move.AllLosses}
	m.copy()
	if _, err := m.one(&m.task); err != nil {
		t.Fatal(err)
	}
	if got := requests.Load(); m.totals.Moved != objects || got >= 4*objects {
		t.Errorf("moving %d of %d objects took %d requests at the source, want about 3 for each", m.totals.Moved, objects, got)
	}
}
