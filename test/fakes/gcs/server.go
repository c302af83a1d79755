// Package gcs implements a Google Cloud Storage server for tests. It is a proxy that adds missing
// features to fake-gcs-server (see package servers).
//
// The proxy verifies access tokens and the signed assertions that are exchanged for them. It
// implements the XML API's multipart uploads as documented
// (https://cloud.google.com/storage/docs/multipart-uploads), enforces the read and copy
// preconditions that fake-gcs-server ignores, and reports the storage class on reads. It forwards
// all other requests unchanged.
package gcs

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/servers"
)

// Server is the proxy. Set its exported fields before sending the first request.
type Server struct {
	fakehttp.Front
	URL string
	// Open allows requests without a token.
	Open bool
	// Now is the server's clock.
	Now func() time.Time
	// Pieces is the number of requests that a server-side copy takes.
	Pieces int

	backend string
	proxy   *httputil.ReverseProxy
	account account

	mu       sync.Mutex
	tokens   map[string]time.Time // expiry times, by token
	issued   int
	uploads  map[string]*upload
	nextID   int
	composed map[string]bool // multipart objects, which have no MD5, by "bucket/name#generation"
	copies   map[string]int  // remaining requests of each copy, by rewrite token
}

// Start starts a proxy in front of a running fake-gcs-server. The proxy stops when the test ends.
func Start(t testing.TB, behind *servers.GCSServer) *Server {
	t.Helper()
	target, err := url.Parse(behind.URL)
	if err != nil {
		t.Fatal(err)
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{
		Now: time.Now, Pieces: 1, backend: behind.URL, account: account{key: key, email: "tester@test.iam.gserviceaccount.com"},
		tokens: map[string]time.Time{}, uploads: map[string]*upload{}, composed: map[string]bool{}, copies: map[string]int{},
	}
	s.proxy = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = target.Host // the backend derives the bucket from the host
			r.Out.Header.Del("Authorization")
		},
		Transport:      &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64},
		ModifyResponse: s.hideSums,
		ErrorHandler:   func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		ErrorLog:       log.New(io.Discard, "", 0),
	}
	srv := httptest.NewServer(s)
	srv.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.URL = srv.URL
	t.Cleanup(srv.Close)
	return s
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Guploader-Uploadid", "test-upload-id")
	w.Header().Set("Date", s.Now().UTC().Format(http.TimeFormat))
	if s.Answered(w, r) {
		return
	}
	if r.URL.Path == "/token" {
		s.serveToken(w, r)
		return
	}
	if r.URL.Query().Has("X-Goog-Signature") {
		if s.refuseURL(w, r) {
			return
		}
		r.URL.RawQuery = "" // the backend does not support signed URLs
	} else if !s.allowed(w, r) {
		return
	}
	bucket, key, isXML := xmlTarget(r)
	q := r.URL.Query()
	switch {
	case isXML && (q.Has("uploads") || q.Has("uploadId")):
		s.serveMultipart(w, r, bucket, key)
	case isXML && r.Method == http.MethodGet:
		s.serveRead(w, r, bucket, key)
	case strings.Contains(r.URL.EscapedPath(), "/rewriteTo/"):
		s.serveRewrite(w, r)
	case r.Method == http.MethodDelete && q.Has("ifGenerationMatch"):
		s.serveConditionalDelete(w, r)
	default:
		s.forward(w, r)
	}
}

// forward reads the whole request body and then sends the request to the backend. The backend may
// respond before it has read the body. net/http closes the request body once the response starts,
// which would truncate the response.
func (s *Server) forward(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		jsonError(w, http.StatusRequestTimeout, "uploadBrokenConnection", "The request ended early.")
		return
	}
	r.Body, r.ContentLength, r.TransferEncoding = io.NopCloser(bytes.NewReader(body)), int64(len(body)), nil
	s.proxy.ServeHTTP(w, r)
}

// xmlTarget returns the bucket and key of an XML API request. ok is false for other requests.
func xmlTarget(r *http.Request) (bucket, key string, ok bool) {
	path := r.URL.EscapedPath()
	for _, prefix := range []string{"/storage/", "/upload/", "/download/", "/batch/", "/_internal/"} {
		if strings.HasPrefix(path, prefix) {
			return "", "", false
		}
	}
	bucket, key, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	key, err := url.PathUnescape(key)
	return bucket, key, err == nil
}

// attrs holds the object attributes that the proxy needs.
type attrs struct {
	Name       string `json:"name"`
	Bucket     string `json:"bucket"`
	Size       string `json:"size"`
	Generation string `json:"generation"`
	Class      string `json:"storageClass"`
	CRC32C     string `json:"crc32c"`
	Cache      string `json:"cacheControl"`
}

// look fetches an object's attributes from the backend. ok is false if the object does not exist.
func (s *Server) look(bucket, key string) (a attrs, ok bool, err error) {
	resp, err := http.Get(s.backend + "/storage/v1/b/" + bucket + "/o/" + url.PathEscape(key))
	if err != nil {
		return attrs{}, false, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return attrs{Generation: "0"}, false, nil
	}
	if resp.StatusCode != http.StatusOK {
		return attrs{}, false, fmt.Errorf("look at %s/%s: %s", bucket, key, resp.Status)
	}
	return a, true, json.NewDecoder(resp.Body).Decode(&a)
}

// serveConditionalDelete checks the precondition of a deletion, which the backend ignores
// (https://cloud.google.com/storage/docs/json_api/v1/objects/delete).
func (s *Server) serveConditionalDelete(w http.ResponseWriter, r *http.Request) {
	a, exists, err := s.look(target(strings.TrimPrefix(r.URL.EscapedPath(), "/storage/v1/")))
	switch {
	case err != nil:
		jsonError(w, http.StatusInternalServerError, "internalError", err.Error())
	case exists && a.Generation != r.URL.Query().Get("ifGenerationMatch"):
		jsonError(w, http.StatusPreconditionFailed, "conditionNotMet", "At least one of the pre-conditions you specified did not hold.")
	default:
		s.forward(w, r)
	}
}

// serveRead checks the precondition of a read and adds the storage class and the default headers.
func (s *Server) serveRead(w http.ResponseWriter, r *http.Request, bucket, key string) {
	a, ok, err := s.look(bucket, key)
	if err != nil {
		xmlError(w, http.StatusInternalServerError, "InternalError", err.Error())
		return
	}
	if !ok {
		xmlError(w, http.StatusNotFound, "NoSuchKey", "The specified key does not exist.")
		return
	}
	if want := r.Header.Get("X-Goog-If-Generation-Match"); want != "" && want != a.Generation {
		xmlError(w, http.StatusPreconditionFailed, "PreconditionFailed", "At least one of the pre-conditions you specified did not hold.")
		return
	}
	w.Header().Set("X-Goog-Storage-Class", a.Class)
	// https://cloud.google.com/storage/docs/metadata#cache-control. We believe that all private objects
	// get this default.
	if a.Cache == "" {
		w.Header().Set("Cache-Control", "private, max-age=0")
		w.Header().Set("Expires", w.Header().Get("Date"))
	}
	s.proxy.ServeHTTP(w, r)
}

// hideSums removes the MD5 from responses that describe multipart objects.
func (s *Server) hideSums(resp *http.Response) error {
	s.mu.Lock()
	none := len(s.composed) == 0
	s.mu.Unlock()
	if none || resp.Request.Method != http.MethodGet || resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusPartialContent {
		return nil
	}
	if hash := resp.Header.Get("X-Goog-Hash"); hash != "" {
		// The request to the backend has the same path as the original request.
		bucket, key, _ := xmlTarget(resp.Request)
		if s.isComposed(bucket, key, resp.Header.Get("X-Goog-Generation")) {
			crc, _, _ := strings.Cut(hash, ",")
			resp.Header.Set("X-Goog-Hash", crc)
		}
		return nil
	}
	if !strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json") {
		return nil
	}
	var doc map[string]any
	err := json.NewDecoder(resp.Body).Decode(&doc)
	_ = resp.Body.Close()
	if err != nil {
		return err
	}
	s.hideIn(doc)
	items, _ := doc["items"].([]any)
	for _, item := range items {
		if o, ok := item.(map[string]any); ok {
			s.hideIn(o)
		}
	}
	text, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	resp.Body, resp.ContentLength = io.NopCloser(strings.NewReader(string(text))), int64(len(text))
	resp.Header.Set("Content-Length", fmt.Sprint(len(text)))
	return nil
}

func (s *Server) hideIn(o map[string]any) {
	bucket, _ := o["bucket"].(string)
	name, _ := o["name"].(string)
	generation, _ := o["generation"].(string)
	if s.isComposed(bucket, name, generation) {
		delete(o, "md5Hash")
	}
}

func (s *Server) isComposed(bucket, key, generation string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.composed[bucket+"/"+key+"#"+generation]
}

// jsonError writes an error response in the format of the JSON API.
func jsonError(w http.ResponseWriter, status int, reason, message string) {
	w.Header().Set("Content-Type", "application/json; charset=UTF-8")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"error": map[string]any{
		"code": status, "message": message, "errors": []map[string]string{{"message": message, "domain": "global", "reason": reason}},
	}})
}

// xmlError writes an error response in the format of the XML API.
func xmlError(w http.ResponseWriter, status int, code, message string) {
	w.Header().Set("Content-Type", "application/xml; charset=UTF-8")
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<?xml version='1.0' encoding='UTF-8'?><Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}
