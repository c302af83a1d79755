package objectcopy

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// denyCalls makes every call of an operation fail with an error of class Auth.
func denyCalls(s *memstore.Store, ops ...string) {
	for _, op := range ops {
		s.Fail(memstore.Fault{Op: op, Times: -1, Err: memstore.Error(op, "k", store.Auth, "access denied")})
	}
}

func TestDeniedServerSideCopyIsStreamed(t *testing.T) {
	for _, size := range []int{10, 500, 1500} {
		src, dst := memstore.New(), memstore.New()
		src.Set("k", content(size, 1))
		denyCalls(dst, "copy", "copypart")
		b := newCopyBench(t, src, memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 1000})
		res := b.copy(t.Context(), src.Listed("k"), nil)
		b.copied(res, src, dst, "k")
		if res.How == "server-side" {
			t.Errorf("an object of %d bytes was copied as %q, want it streamed", size, res.How)
		}
	}
}

func TestRepeatedDenialsEndServerSideCopies(t *testing.T) {
	for _, putDenied := range []bool{false, true} {
		src, dst := memstore.New(), memstore.New()
		denyCalls(dst, "copy")
		if putDenied {
			denyCalls(dst, "put")
		}
		b := newCopyBench(t, src, memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 1000})
		triesServer := func() bool {
			return b.learned.rejections.Recall(plainer.Finding{Part: optServerCopy}, manyRejections) == nil
		}
		for i := range manyRejections {
			if !triesServer() {
				t.Fatalf("server-side copies ended after %d denials, want %d", i, manyRejections)
			}
			key := fmt.Sprint("k", i)
			src.Set(key, content(10, 1))
			if res := b.copy(t.Context(), src.Listed(key), nil); (res.Outcome == record.Failed) != putDenied {
				t.Fatalf("put denied = %v: outcome = %v, error = %v", putDenied, res.Outcome, res.Err)
			}
		}
		// If streaming is denied too, the credentials are at fault rather than the copy method.
		if got := triesServer(); got != putDenied {
			t.Errorf("put denied = %v: tries server-side copies = %v, want %v", putDenied, got, putDenied)
		}
	}
}
