package s3

import (
	"cmp"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// deletionServer responds with the given statuses, and logs its requests.
type deletionServer struct {
	head, conditional, plain int
	etag                     string
	log                      []string
}

func (d *deletionServer) open(t *testing.T) *Store {
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		name, status := "plain", d.plain
		if r.Method == http.MethodHead {
			name, status = "head", d.head
		} else if r.Header.Get("If-Match") == `"e1"` {
			name, status = "if", d.conditional
		}
		d.log = append(d.log, name)
		w.Header().Set("Etag", d.etag)
		w.Header().Set("Last-Modified", "Wed, 01 May 2024 12:00:00 GMT")
		if name == "head" {
			w.Header().Set("Content-Length", "0")
		}
		refuse(w, status, map[int]string{403: "AccessDenied", 404: "NoSuchKey", 501: "NotImplemented"}[status], "no")
	})
	s.routeChecked.Store(true)
	return s
}

func TestRequestsOfAConditionalDeletion(t *testing.T) {
	for name, c := range map[string]struct {
		server      deletionServer
		class       store.Class
		first, late string // the requests for the first object, and for the fourth if they differ
	}{
		"unchanged":              {deletionServer{200, 204, 204, "e1", nil}, "", "head if", ""},
		"changed":                {deletionServer{200, 204, 204, "e2", nil}, store.Precondition, "head head", ""},
		"no ETag":                {deletionServer{200, 204, 204, "", nil}, "", "head if", ""},
		"gone":                   {deletionServer{404, 204, 204, "", nil}, "", "head", ""},
		"gone after the check":   {deletionServer{200, 404, 204, "e1", nil}, "", "head if", ""},
		"reading is denied":      {deletionServer{403, 204, 204, "", nil}, "", "head if", ""},
		"the check fails":        {deletionServer{500, 204, 204, "", nil}, store.Transient, "head", ""},
		"deleting is denied":     {deletionServer{200, 403, 204, "e1", nil}, store.Auth, "head if", ""},
		"no conditions":          {deletionServer{200, 501, 204, "e1", nil}, "", "head if head plain", "head plain"},
		"no deletions":           {deletionServer{200, 501, 501, "e1", nil}, store.Permanent, "head if head plain", ""},
		"a true condition fails": {deletionServer{200, 412, 204, "e1", nil}, "", "head if head head plain", ""},
	} {
		s := c.server.open(t)
		for i, want := range []string{c.first, c.first, c.first, cmp.Or(c.late, c.first)} {
			c.server.log = nil
			err := s.DeleteIf(t.Context(), "k", "e1")
			if got := strings.Join(c.server.log, " "); got != want || store.ClassOf(err) != c.class {
				t.Errorf("%s: DeleteIf() #%d = %v after %q, want class %q after %q", name, i+1, err, got, c.class, want)
			}
		}
	}
}

func TestConditionIsOmittedOnlyIfItNeverWorks(t *testing.T) {
	for name, c := range map[string]struct {
		amazon   bool
		statuses []int  // of the conditional deletions
		want     string // the requests for the last object
	}{
		"always rejected":    {false, []int{501, 501, 501, 501}, "plain"},
		"accepted once":      {false, []int{204, 501, 501, 501, 204}, "if"},
		"rejected by Amazon": {true, []int{501, 501, 501, 204}, "if"},
		"failed at Amazon":   {true, []int{412}, "if"},
	} {
		server := deletionServer{head: 200, plain: 204, etag: "e1"}
		s := server.open(t)
		s.aws = c.amazon
		for _, status := range c.statuses {
			server.conditional, server.log = status, nil
			_ = s.DeleteChecked(t.Context(), "k", "e1")
		}
		if got := strings.Join(server.log, " "); got != c.want {
			t.Errorf("%s: DeleteChecked() sent %q, want %q", name, got, c.want)
		}
	}
}

func TestMissingBucketIsNoDeletion(t *testing.T) {
	if ignoreMissingKey(&store.Error{Class: store.NotFound, Code: "NoSuchBucket"}) == nil {
		t.Error("ignoreMissingKey(NoSuchBucket) = nil, want the error")
	}
}
