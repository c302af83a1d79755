package s3

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCanBatchDelete(t *testing.T) {
	s := openFake(t, "", func(http.ResponseWriter, *http.Request) {})
	for server, want := range map[string]bool{"MinIO": true, "VERSITYGW": false, "": false} {
		s.server.Store(&serverFacts{software: server})
		if got := s.CanBatchDelete("a"); got != want {
			t.Errorf("CanBatchDelete on the server %q = %v, want %v", server, got, want)
		}
	}
	s.aws = true
	for key, want := range map[string]bool{
		"a/b c": true, `<&">`: true, "日本語": true,
		"": false, ".": false, "/a": false, "a/": false, "a//b": false, "a/../b": false, `a\b`: false, " a": false, "a ": false,
		"a\rb": false, "a\x01": false, "a\xff": false, "a\uffff": false,
	} {
		if got := s.CanBatchDelete(key); got != want {
			t.Errorf("CanBatchDelete(%q) = %v, want %v", key, got, want)
		}
	}
}

func TestDeleteBatchSendsETags(t *testing.T) {
	server, endpoint := fake.Start(t, fake.Habits{})
	s := openURL(t, endpoint, "p/")
	s.aws = true
	for _, key := range []string{"p/a&b", "p/changed"} {
		if err := server.Put(&memory.Object{Key: key, ETag: "e1"}, nil); err != nil {
			t.Fatal(err)
		}
	}
	errs, err := s.DeleteBatch(t.Context(), []*store.Object{{Key: "a&b", ETag: "e1"}, {Key: "changed", ETag: "e0"}})
	if err != nil || errs[0] != nil || store.ClassOf(errs[1]) != store.Precondition {
		t.Errorf("DeleteBatch() = %v, %v; want nil and a failed precondition", errs, err)
	}
	if server.Get("p/a&b") != nil || server.Get("p/changed") == nil {
		t.Error("DeleteBatch() deleted the wrong objects, want only a&b deleted")
	}
}

// The server could delete another key, or a version that was not examined.
func TestDeleteBatchSendsNoUnsafeObject(t *testing.T) {
	s := openFake(t, "", func(http.ResponseWriter, *http.Request) { t.Error("DeleteBatch() sent a request, want none") })
	s.aws = true
	for _, o := range []*store.Object{{Key: "a/../b", ETag: "e"}, {Key: "a\ufffd", ETag: "e"}, {Key: "a"}} {
		if _, err := s.DeleteBatch(t.Context(), []*store.Object{o}); store.ClassOf(err) != store.Permanent {
			t.Errorf("DeleteBatch(%+v) = %v, want a permanent error", o, err)
		}
	}
}

func TestDeleteBatchBelievesOnlyNamedKeys(t *testing.T) {
	const a, b = "<Deleted><Key>a</Key></Deleted>", "<Deleted><Key>b</Key></Deleted>"
	for response, want := range map[string][]store.Class{
		"<DeleteResult>" + b + a + "</DeleteResult>":                                                 {"", ""},
		"<DeleteResult>" + a + "</DeleteResult>":                                                     {"", store.Transient},
		"<DeleteResult><Error><Key>a</Key><Code>SlowDown</Code></Error>" + a + b + "</DeleteResult>": {store.Throttled, ""},
		"<DeleteResult>" + a + b:                                                                     nil,
		"<Error><Code>InternalError</Code></Error>":                                                  nil,
		"": nil,
	} {
		s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, response) })
		s.aws = true
		errs, err := s.DeleteBatch(t.Context(), []*store.Object{{Key: "a", ETag: "e"}, {Key: "b", ETag: "e"}})
		var got []store.Class
		for _, err := range errs {
			got = append(got, store.ClassOf(err))
		}
		if !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("DeleteBatch() with the response %q = %v, %v; want the classes %q", response, errs, err, want)
		}
	}
}
