package s3

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// statusLog is a store.Pacer that records the statuses of the responses.
type statusLog []int

func (*statusLog) Pass(context.Context, string) error { return nil }

func (l *statusLog) Answered(_ string, _ time.Time, status int) { *l = append(*l, status) }

// errorDocument begins with the white space that keeps a connection alive
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_CompleteMultipartUpload.html).
func errorDocument(code string) string {
	const format = `<?xml version="1.0" encoding="UTF-8"?>%s<Error xmlns="%s"><Code>%s</Code></Error>`
	return fmt.Sprintf(format, strings.Repeat(" \n", 5000), "http://s3.amazonaws.com/doc/2006-03-01/", code)
}

// respondWith returns a store whose server responds to every request with status 200 and body.
func respondWith(t *testing.T, body string) *Store {
	t.Helper()
	s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Etag", `"e"`)
		w.Header().Set("Content-Length", fmt.Sprint(len(body)))
		_, _ = io.WriteString(w, body)
	})
	s.aws = true
	return s
}

func errorOf[T any](_ T, err error) error { return err }

func TestErrorWithStatus200(t *testing.T) {
	calls := map[string]func(context.Context, *Store) error{
		"Delete":   func(ctx context.Context, s *Store) error { return s.Delete(ctx, "k") },
		"DeleteIf": func(ctx context.Context, s *Store) error { return s.DeleteIf(ctx, "k", "e") },
		"DeleteBatch": func(ctx context.Context, s *Store) error {
			return errorOf(s.DeleteBatch(ctx, []*store.Object{{Key: "k", ETag: "e"}}))
		},
		"AbortUpload": func(ctx context.Context, s *Store) error { return s.AbortUpload(ctx, "k", "u") },
		"ListParts":   func(ctx context.Context, s *Store) error { return errorOf(s.ListParts(ctx, "k", "u")) },
		"CompleteUpload": func(ctx context.Context, s *Store) error {
			return errorOf(s.CompleteUpload(ctx, "k", "u", []store.Part{{Number: 1, ETag: "e"}}, store.PutOptions{}))
		},
		"List":       func(ctx context.Context, s *Store) error { return errorOf(s.List(store.ListOptions{}).Next(ctx)) },
		"Check":      func(ctx context.Context, s *Store) error { return errorOf(s.Check(ctx)) },
		"ReadConfig": func(ctx context.Context, s *Store) error { return errorOf(s.ReadConfig(ctx, store.ConfigLifecycle)) },
		"tags": func(ctx context.Context, s *Store) error {
			return errorOf(s.do(ctx, request{method: http.MethodGet, key: "k", query: "tagging="}))
		},
		"CreateBucket": func(ctx context.Context, s *Store) error { return s.CreateBucket(ctx, store.BucketOptions{}) },
	}
	for code, want := range map[string]store.Class{
		"SlowDown": store.Throttled, "InternalError": store.Transient, "AccessDenied": store.Auth,
	} {
		s := respondWith(t, errorDocument(code))
		for name, call := range calls {
			var statuses statusLog
			err := call(store.WithHooks(t.Context(), &store.Hooks{Pacer: &statuses}), s)
			if store.CodeOf(err) != code || store.ClassOf(err) != want {
				t.Errorf("%s() = %v, want %s with the class %s", name, err, code, want)
			}
			if slowed := slices.Contains(statuses, http.StatusServiceUnavailable); slowed != (want == store.Throttled) {
				t.Errorf("%s() reported the statuses %v for %s, want 503 only for SlowDown", name, statuses, code)
			}
		}
	}
}

func TestObjectMayContainAnErrorDocument(t *testing.T) {
	want := errorDocument("SlowDown")
	r, _, err := respondWith(t, want).Open(t.Context(), "k", store.OpenOptions{Length: -1})
	if err != nil {
		t.Fatalf("Open() = %v, want nil", err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); string(got) != want || err != nil {
		t.Errorf("Open() read %d bytes with the error %v, want the %d of the object", len(got), err, len(want))
	}
}

func TestMissingSettingWithStatus200(t *testing.T) {
	s := respondWith(t, errorDocument("NoSuchLifecycleConfiguration"))
	if got, err := s.ReadConfig(t.Context(), store.ConfigLifecycle); got != nil || err != nil {
		t.Errorf("ReadConfig() = %.20q, %v; want nil and nil", got, err)
	}
}

func TestCutOffResponseIsNoDeletion(t *testing.T) {
	s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, "  ")
	})
	if err := s.Delete(t.Context(), "k"); !store.Retryable(err) {
		t.Errorf("Delete() = %v, want a retryable error", err)
	}
}

func TestSlowDownForOneKeyOfABatch(t *testing.T) {
	s := respondWith(t, "<DeleteResult><Error><Key>a</Key><Code>SlowDown</Code></Error>"+
		"<Deleted><Key>b</Key></Deleted></DeleteResult>")
	var statuses statusLog
	ctx := store.WithHooks(t.Context(), &store.Hooks{Pacer: &statuses})
	errs, err := s.DeleteBatch(ctx, []*store.Object{{Key: "a", ETag: "e"}, {Key: "b", ETag: "e"}})
	if err != nil || store.ClassOf(errs[0]) != store.Throttled || errs[1] != nil {
		t.Errorf("DeleteBatch() = %v, %v; want only the first key to be throttled", errs, err)
	}
	if !slices.Contains(statuses, http.StatusServiceUnavailable) {
		t.Errorf("DeleteBatch() reported the statuses %v, want 503 among them", statuses)
	}
}

// The search for an error document would wait for the end of the stream.
func TestEventStreamIsNoDocument(t *testing.T) {
	if r := (request{op: opListen, method: http.MethodGet, bucket: true}); r.getsDocument() {
		t.Error("getsDocument() of the event stream = true, want false")
	}
}
