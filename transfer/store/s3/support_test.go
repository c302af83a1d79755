package s3

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func sendObject(w http.ResponseWriter) {
	w.Header().Set("Etag", `"e1"`)
	w.Header().Set("Accept-Ranges", "bytes")
	w.Header().Set("Content-Length", "0")
}

func rejectWith(status int, code string) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) { refuse(w, status, code, "no") }
}

// openWithoutSubresources opens a store whose server responds to requests for tags and ACLs with
// reject, and counts them. The keys "deleted", "tagged" and "works" are special.
func openWithoutSubresources(t *testing.T, reject func(http.ResponseWriter)) (*Store, *atomic.Int64) {
	rejected := new(atomic.Int64)
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		switch key := strings.TrimPrefix(r.URL.Path, "/bucket/"); {
		case key == "works":
			fmt.Fprint(w, "<Tagging><TagSet></TagSet></Tagging>")
		case r.Method != http.MethodHead:
			rejected.Add(1)
			reject(w)
		case key == "deleted":
			w.WriteHeader(http.StatusNotFound)
		case key == "tagged":
			w.Header().Set("X-Amz-Tagging-Count", "1")
		default:
			sendObject(w)
		}
	})
	s.routeChecked.Store(true)
	return s, rejected
}

func TestUnsupportedRequestsAreNotRepeated(t *testing.T) {
	const objects = 8
	for name, c := range map[string]struct {
		reject func(http.ResponseWriter)
		key    string
		want   int64 // the rejections of each kind of request
	}{
		"not implemented":      {rejectWith(501, "NotImplemented"), "k", minRejections},
		"not allowed":          {rejectWith(405, "MethodNotAllowed"), "k", minRejections},
		"the query is ignored": {sendObject, "k", minRejections},
		"a delete marker":      {rejectWith(405, ""), "deleted", objects},
		"a marker, by code":    {rejectWith(400, "MethodNotAllowed"), "deleted", objects},
		"a folder":             {rejectWith(501, "NotImplemented"), "d/", objects},
		"the root":             {rejectWith(501, "NotImplemented"), "", objects},
		"denied":               {rejectWith(403, "AccessDenied"), "k", objects},
		"an outage":            {rejectWith(500, "InternalError"), "k", objects},
	} {
		s, rejected := openWithoutSubresources(t, c.reject)
		if c.key == "" {
			s.prefix = "d/"
		}
		for range objects {
			_, _ = s.Detail(t.Context(), c.key, store.Details{Tags: true}, &store.Metadata{})
			_, _ = s.Detail(t.Context(), c.key, store.Details{Access: true}, &store.Metadata{})
			if s.SetTags(t.Context(), c.key, nil) == nil {
				t.Errorf("%s: SetTags() = nil, want an error", name)
			}
		}
		if got := rejected.Load(); got != 3*c.want || s.StatCountsTags() != (c.want < objects) {
			t.Errorf("%s: %d rejections and StatCountsTags() = %t, want %d rejections", name, got, s.StatCountsTags(), 3*c.want)
		}
	}
}

func TestTagsAreStillReadIfTheyMayExist(t *testing.T) {
	read := func(s store.Source, key string) (lost []store.Loss) {
		for range minRejections {
			lost, _ = s.(store.TagACLReader).Detail(t.Context(), key, store.Details{Tags: true}, &store.Metadata{})
		}
		return lost
	}
	wantRead := func(s *Store, after string) {
		if s.StatCountsTags() {
			t.Errorf("StatCountsTags() = true after %s, want false", after)
		}
	}
	s, _ := openWithoutSubresources(t, func(http.ResponseWriter) {})
	read(s, "k")
	wantRead(s, "Ceph's responses for objects without tags")

	s, _ = openWithoutSubresources(t, rejectWith(501, "NotImplemented"))
	read(s.AtVersion("k", "v1"), "k")
	wantRead(s, "rejections for versions")
	read(s, "k")
	s.reads.support.current[getTags].rejectedAt.Store(new(time.Now().Add(-rejectionLifetime)))
	wantRead(s, "a minute")
	read(s, "works")
	read(s, "k")
	wantRead(s, "one success")

	s, _ = openWithoutSubresources(t, rejectWith(501, "NotImplemented"))
	read(s, "k")
	if lost := read(s, "tagged"); len(lost) != 1 {
		t.Errorf("Detail() = %v for an object with a count of tags, want a loss", lost)
	}
	wantRead(s, "a count of tags")
}

func TestTagsAreReadDespiteRejectionsForOtherKeys(t *testing.T) {
	for header, value := range map[string]string{"X-Amz-Tagging-Count": "1", "Server": "MinIO"} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			tagged := r.URL.Path == "/bucket/tagged"
			if tagged || header == "Server" {
				w.Header().Set(header, value)
			}
			switch {
			case r.Method == http.MethodHead:
				sendObject(w)
			case tagged:
				fmt.Fprint(w, "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
			default:
				refuse(w, 501, "NotImplemented", "no")
			}
		})
		s.routeChecked.Store(true)
		var m store.Metadata
		for range minRejections {
			_, _ = s.Detail(t.Context(), "k", store.Details{Tags: true}, &m)
		}
		lost, err := s.Detail(t.Context(), "tagged", store.Details{Tags: true}, &m)
		if err != nil || len(lost) > 0 || m.Tags["a"] != "b" {
			t.Errorf("with %s: Detail() = %v, %v and the tags %v, want a=b", header, lost, err, m.Tags)
		}
	}
}

func TestObjectsInFlightWaitForTheFirstRejections(t *testing.T) {
	for rejects, want := range map[bool]time.Duration{true: minRejections * time.Second, false: 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var p support
			var objects sync.WaitGroup
			began := time.Now()
			for range 20 {
				objects.Go(func() {
					done, _ := p.awaitTurn(t.Context())
					defer done()
					if p.isMissing() {
						return
					}
					time.Sleep(time.Second)
					if rejects {
						p.noteRejection("k")
					}
				})
			}
			objects.Wait()
			if took := time.Since(began); took != want || p.rejections.Load() > minRejections {
				t.Errorf("the requests took %v with %d rejections, want %v and at most 3", took, p.rejections.Load(), want)
			}
		})
	}
}
