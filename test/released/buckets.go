package released

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/sink"
)

// The hosts that Buckets serves. Recorded jobs contain these names.
const (
	// oldHost accepts a presigned request after it has expired.
	oldHost = "old-buckets.example.test"
	// expiringHost rejects such a request, as most real servers do.
	expiringHost = "expiring-buckets.example.test"
	// newHost ignores the conditions of uploads, as Garage does, so a move of 0.7.0 announces each
	// with an intent.
	newHost = "new-buckets.example.test"
	// secondHost is another address of newHost.
	secondHost = "second-buckets.example.test"
	// oldGatedHost and newGatedHost are the servers behind a Gate, which needs one bucket name on both.
	// They serve the two Ends of a job under the job's name.
	oldGatedHost = "old-gated.example.test"
	newGatedHost = "new-gated.example.test"
)

// bucketHosts lists all of those hosts.
var bucketHosts = []string{oldHost, expiringHost, newHost, secondHost, oldGatedHost, newGatedHost, WebHost}

// The suffixes of the names of a job's buckets.
const (
	oldSuffix = "-old"
	newSuffix = "-new"
)

// bucketsFile is the file in an archive that holds the contents of Buckets.
const bucketsFile = "buckets.json"

// Buckets is an in-memory S3 server for small objects. Unlike the rest of Store it keeps their
// content, which moves and checks read.
type Buckets struct{ sink *sink.Server }

func newBuckets() *Buckets { return &Buckets{sink.New(sink.Options{Keep: 1 << 20})} }

// ServeHTTP implements http.Handler.
func (b *Buckets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Host == WebHost:
		b.serveWeb(w, r)
		return
	case r.Host == oldGatedHost && r.URL.Query().Has("events"):
		servePings(w, r)
		return
	case r.Host == oldGatedHost:
		r = withBucketSuffix(r, oldSuffix)
	case r.Host == newGatedHost:
		r = withBucketSuffix(r, newSuffix)
	case (r.Host == newHost || r.Host == secondHost) && r.Method == http.MethodPut:
		r.Header.Del("If-None-Match")
		r.Header.Del("If-Match")
	case r.Host == expiringHost && hasExpired(r):
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>Request has expired</Message></Error>")
		return
	}
	b.sink.ServeHTTP(w, r)
}

// withBucketSuffix returns a copy of r whose bucket name has a suffix added.
func withBucketSuffix(r *http.Request, suffix string) *http.Request {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if bucket == "" {
		return r
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = "/"+bucket+suffix+"/"+key, ""
	return r
}

// servePings serves MinIO's event stream for a bucket that does not change.
func servePings(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	ticker := time.NewTicker(200 * time.Millisecond)
	defer ticker.Stop()
	for {
		fmt.Fprintln(w, `{"Records":null}`)
		_ = http.NewResponseController(w).Flush() // A closed connection ends the context.
		select {
		case <-ticker.C:
		case <-r.Context().Done():
			return
		}
	}
}

// hasExpired reports whether r is presigned and past its lifetime.
func hasExpired(r *http.Request) bool {
	signed, dateErr := time.Parse("20060102T150405Z", r.URL.Query().Get("X-Amz-Date"))
	lifetime, lifetimeErr := time.ParseDuration(r.URL.Query().Get("X-Amz-Expires") + "s")
	return dateErr == nil && lifetimeErr == nil && time.Since(signed) > lifetime
}

// Objects holds the content of objects, by key.
type Objects map[string]string

// Bucket gives direct access to one bucket of Buckets, without any Trouble.
type Bucket struct {
	Name string
	host string
	sink *sink.Server
}

// ExpiringMove is the recorded job whose source rejects expired requests.
const ExpiringMove = "expiring"

// ProvenKeys holds the keys that each pass of the recorded job "proven" has copied.
var ProvenKeys = [][]string{{"a", "c", "e", "g", "i"}, {"b", "h"}}

// Ends returns the source and the destination of the recorded job with the given name.
func (b *Buckets) Ends(job string) (source, destination Bucket) {
	source, destination = Bucket{job + oldSuffix, oldHost, b.sink}, Bucket{job + newSuffix, newHost, b.sink}
	if job == ExpiringMove {
		source.host = expiringHost
	}
	return source, destination
}

// GatedURLs returns the locations of a job's Ends on the two servers behind a Gate. The source sends no
// events, so it must not change while the job runs.
func GatedURLs(job string) (source, destination string) {
	return Bucket{Name: job, host: oldGatedHost}.URL(""), Bucket{Name: job, host: newGatedHost}.URL("")
}

// AtSecondAddress returns the same destination bucket under another host name.
func (b Bucket) AtSecondAddress() Bucket {
	b.host = secondHost
	return b
}

// Endpoint returns the URL of the bucket's server.
func (b Bucket) Endpoint() string { return "http://" + b.host }

// URL returns the location of a prefix in the bucket.
func (b Bucket) URL(prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s&path_style=true&region=eu-1", b.Name, prefix, b.Endpoint())
}

func (b Bucket) request(method, key, body string) (string, error) {
	r, w := httptest.NewRequest(method, "/"+b.Name+"/"+key, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 unverified")
	r.Header.Set("Content-Type", "text/plain") // Otherwise GET would report a detected type, and HEAD none.
	b.sink.ServeHTTP(w, r)
	if w.Code >= http.StatusMultipleChoices {
		return "", fmt.Errorf("%s %s: status %d: %s", method, r.URL, w.Code, w.Body)
	}
	return w.Body.String(), nil
}

// Put writes objects as if that had happened age ago.
func (b Bucket) Put(age time.Duration, objects Objects) error {
	for key, content := range objects {
		if _, err := b.request(http.MethodPut, key, content); err != nil {
			return err
		}
		if err := b.sink.SetTime(b.Name, key, time.Now().Add(-age)); err != nil {
			return err
		}
	}
	return nil
}

// Delete deletes an object.
func (b Bucket) Delete(key string) error {
	_, err := b.request(http.MethodDelete, key, "")
	return err
}

// HideChecksums makes a pass compare an object by its size and time, and a check by its content.
func (b Bucket) HideChecksums(key string) error { return b.sink.HideChecksums(b.Name, key) }

// Corrupt damages an object in a way that only a read of its content shows.
func (b Bucket) Corrupt(key string) error { return b.sink.Corrupt(b.Name, key) }

// Read returns the bucket's objects. It separates the program's temporary objects from the others.
func (b Bucket) Read() (objects, temporary Objects) {
	objects, temporary = Objects{}, Objects{}
	for key := range b.sink.Sizes(b.Name) {
		content, err := b.request(http.MethodGet, key, "")
		switch {
		case err != nil: // It has been deleted since the listing.
		case strings.HasPrefix(key, ".brigade-") && strings.HasSuffix(key, ".tmp"):
			temporary[key] = content
		default:
			objects[key] = content
		}
	}
	return objects, temporary
}

// Originals returns objects with the content that they first had at the source of a recorded job.
func Originals(keys ...string) Objects {
	objects := Objects{}
	for _, key := range keys {
		objects[key] = "original " + key
	}
	return objects
}
