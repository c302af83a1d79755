package faults

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
)

// StartFault is what a server does to every listing that starts after a key. Its continuation tokens work.
// See https://github.com/seaweedfs/seaweedfs/issues/11321 for a server that ends such a listing early, and
// cmd/metacache-walk.go in https://github.com/minio/minio for one that skips keys.
type StartFault int

// The faults.
const (
	StartsRight StartFault = iota
	EndsEarly              // the page has the first half of its keys, and is marked as the last one
	SkipsKeys              // the page lacks its second key, and every third one from there
)

var (
	listedEntry = regexp.MustCompile(`(?s)<Contents>.*?</Contents>`)
	keyCount    = regexp.MustCompile(`<KeyCount>\d+</KeyCount>`)
	continues   = regexp.MustCompile(`<NextContinuationToken>[^<]*</NextContinuationToken>`)
	truncated   = regexp.MustCompile(`<IsTruncated>true</IsTruncated>`)
)

// Wrap returns a server that has the fault.
func (f StartFault) Wrap(server http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if q := r.URL.Query(); f == StartsRight || q.Get("start-after") == "" || q.Has("continuation-token") {
			server.ServeHTTP(w, r)
			return
		}
		held := httptest.NewRecorder()
		server.ServeHTTP(held, r)
		maps.Copy(w.Header(), held.Header())
		w.Header().Del("Content-Length")
		w.WriteHeader(held.Code)
		_, _ = w.Write(f.damage(held.Body.Bytes())) // The client may have disconnected.
	})
}

func (f StartFault) damage(page []byte) []byte {
	total, i := len(listedEntry.FindAllIndex(page, -1)), -1
	page = listedEntry.ReplaceAllFunc(page, func(entry []byte) []byte {
		i++
		if f == EndsEarly && i >= total/2 || f == SkipsKeys && i%3 == 1 {
			return nil
		}
		return entry
	})
	if f == EndsEarly {
		page = truncated.ReplaceAll(continues.ReplaceAll(page, nil), []byte("<IsTruncated>false</IsTruncated>"))
	}
	return keyCount.ReplaceAll(page, nil)
}
