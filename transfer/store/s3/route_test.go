package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// firstCalls has one call for each way in which a store sends requests.
var firstCalls = map[string]func(context.Context, *Store) error{
	"GET":  func(ctx context.Context, s *Store) error { _, err := s.Check(ctx); return err },
	"HEAD": func(ctx context.Context, s *Store) error { _, err := s.Stat(ctx, "k"); return wire.IgnoreNotFound(err) },
	"PUT": func(ctx context.Context, s *Store) error {
		_, err := s.Put(ctx, "k", store.Body{Bytes: []byte("content"), Size: 7}, store.PutOptions{})
		return err
	},
	"large PUT": func(ctx context.Context, s *Store) error {
		_, err := s.Put(ctx, "k", store.Body{Bytes: make([]byte, 20<<10), Size: 20 << 10}, store.PutOptions{})
		return err
	},
	"stream": func(ctx context.Context, s *Store) (err error) {
		for range 2 { // as package request does
			_, err = s.Put(ctx, "k", store.Body{Reader: strings.NewReader("content"), Size: 7}, store.PutOptions{})
			if !store.Retryable(err) || !store.IsRejected(err) {
				break
			}
		}
		return err
	},
	"SDK": func(ctx context.Context, s *Store) error {
		_, err := s.CreateUpload(ctx, "k", store.PutOptions{})
		return err
	},
}

// accept responds to any of firstCalls with success.
func accept(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	body := listing("")
	if r.Method == http.MethodPost {
		body = "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
	}
	w.Header().Set("Etag", `"one"`)
	w.Header().Set("Content-Length", fmt.Sprint(len(body)))
	_, _ = io.WriteString(w, body)
}

func signedFor(r *http.Request, region string) bool {
	return strings.Contains(r.Header.Get("Authorization"), "/"+region+"/s3/")
}

// TestFollowsRegionInBodyOnly uses the response of Garage 2.2, which has no header with the region.
func TestFollowsRegionInBodyOnly(t *testing.T) {
	t.Parallel()
	for name, call := range firstCalls {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			if signedFor(r, "garage") {
				accept(w, r)
				return
			}
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>garage</Region></Error>")
		})
		if err := call(t.Context(), s); err != nil {
			t.Errorf("%s: error = %v, want nil", name, err)
		}
	}
}

// TestFollowsAmazonToRegionalHost uses the responses in
// https://docs.aws.amazon.com/AmazonS3/latest/API/UsingRouting.html. Every host is the test's server.
func TestFollowsAmazonToRegionalHost(t *testing.T) {
	t.Parallel()
	const regional = "bucket.s3.eu-west-3.amazonaws.com"
	for _, c := range []struct {
		endpoint      string
		status        int
		header, value string
		want          store.Class
	}{
		{"", 301, "X-Amz-Bucket-Region", "eu-west-3", ""},
		{"https://s3.us-west-2.amazonaws.com", 400, "X-Amz-Bucket-Region", "eu-west-3", ""},
		{"https://s3.amazonaws.com", 307, "Location", "https://bucket.s3-eu-west-3.amazonaws.com/", ""},
		{"https://s3.amazonaws.com", 307, "Location", "https://bucket.s3-gztb4pa9sq.amazonaws.com/", store.Transient},
		{"https://bucket.vpce-1.s3.us-east-1.vpce.amazonaws.com", 301, "X-Amz-Bucket-Region", "eu-west-3", store.Misconfigured},
		{"", 301, "X-Amz-Bucket-Region", "eu-west-3.invalid/", store.Misconfigured},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Host == regional && signedFor(r, "eu-west-3") {
				accept(w, r)
				return
			}
			w.Header().Set(c.header, c.value)
			w.WriteHeader(c.status)
		}))
		t.Cleanup(server.Close)
		for name, call := range firstCalls {
			s := openURL(t, c.endpoint, "")
			dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
			}
			s.client.Transport.Proxy, s.client.Transport.DialContext, s.client.Transport.DialTLSContext = nil, dial, dial
			if err := call(t.Context(), s); store.ClassOf(err) != c.want {
				t.Errorf("%s at %q after %d with %s: error = %v, want class %q", name, c.endpoint, c.status, c.value, err, c.want)
			}
		}
	}
}

func TestFollowsRedirectsWithinServer(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusTemporaryRedirect, http.StatusPermanentRedirect} {
		for _, prefix := range []string{"", "/moved"} {
			for name, call := range firstCalls {
				var requests atomic.Int32
				s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
					body, _ := io.ReadAll(r.Body)
					if requests.Add(1) == 1 {
						w.Header().Set("Location", prefix+r.URL.RequestURI())
						w.WriteHeader(status)
						return
					}
					if name != "stream" && !strings.HasPrefix(r.URL.Path, prefix) || name == "PUT" && !bytes.Equal(body, []byte("content")) {
						t.Errorf("%s was repeated at %s with body %q, want prefix %q and the same body", name, r.URL, body, prefix)
					}
					accept(w, r)
				})
				if err := call(t.Context(), s); err != nil || requests.Load() != 2 {
					t.Errorf("%s after %d to %q: error = %v after %d requests, want nil after 2", name, status, prefix, err, requests.Load())
				}
			}
		}
	}
}

func TestEndlessRedirectsEnd(t *testing.T) {
	t.Parallel()
	for name, set := range map[string]func(h http.Header, r *http.Request, n int32){
		"same URL":   func(h http.Header, r *http.Request, _ int32) { h.Set("Location", r.URL.RequestURI()) },
		"new URL":    func(h http.Header, r *http.Request, _ int32) { h.Set("Location", "/x"+r.URL.RequestURI()) },
		"new region": func(h http.Header, _ *http.Request, n int32) { h.Set("X-Amz-Bucket-Region", fmt.Sprint("r", n)) },
	} {
		var requests atomic.Int32
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			set(w.Header(), r, requests.Add(1))
			w.WriteHeader(http.StatusPermanentRedirect)
		})
		if _, err := s.Check(t.Context()); store.ClassOf(err) != store.Misconfigured || requests.Load() != 1+wire.MaxRedirects {
			t.Errorf("%s: Check() error = %v after %d requests, want class config after %d", name, err, requests.Load(), 1+wire.MaxRedirects)
		}
	}
}

func TestRedirectToOtherServerIsNamed(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the other server received %s %s, want no request", r.Method, r.URL)
	}))
	defer other.Close()
	for name, call := range firstCalls {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", other.URL+r.URL.RequestURI())
			refuse(w, http.StatusTemporaryRedirect, "TemporaryRedirect", "")
		})
		if err := call(t.Context(), s); store.ClassOf(err) != store.Misconfigured || !strings.Contains(err.Error(), other.URL) {
			t.Errorf("%s: error = %v, want class config and %s", name, err, other.URL)
		}
	}
}

// TestSkipsInterimResponses covers RFC 9110, section 15.2, with package http1 and with net/http.
func TestSkipsInterimResponses(t *testing.T) {
	t.Parallel()
	for _, direct := range []bool{true, false} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			for range 4 {
				w.WriteHeader(http.StatusContinue)
				w.WriteHeader(http.StatusProcessing)
				w.WriteHeader(http.StatusEarlyHints)
			}
			accept(w, r)
		})
		s.client.Transport.DisableKeepAlives = !direct
		for name, call := range firstCalls {
			if err := call(t.Context(), s); err != nil {
				t.Errorf("%s, direct = %v: error = %v, want nil", name, direct, err)
			}
		}
	}
}
