//go:build integration

package operators

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
)

// store gives the test direct access to a directory or a bucket. Writes are atomic.
type store interface {
	// read returns an object's content, or "" if the object does not exist.
	read(path string) (string, error)
	write(path, content string, modified time.Time) error
	// remove succeeds if the object does not exist.
	remove(path string) error
	// modified and alter require an object that exists. alter changes only its content.
	modified(path string) (time.Time, error)
	alter(path, content string) error
}

// directory is the path of a store in the file system.
type directory string

func (d directory) read(path string) (string, error) {
	data, err := os.ReadFile(filepath.Join(string(d), path))
	return string(data), ignoreMissing(err)
}

func (d directory) write(path, content string, modified time.Time) error {
	temporary, target := string(d)+".new", filepath.Join(string(d), path)
	err := errors.Join(os.WriteFile(temporary, []byte(content), 0o644), os.Chtimes(temporary, modified, modified))
	if err != nil {
		return err
	}
	for {
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		// A job with delete.prune_dirs may just have removed the parent.
		if err := os.Rename(temporary, target); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
}

func (d directory) remove(path string) error {
	return ignoreMissing(os.Remove(filepath.Join(string(d), path)))
}

func (d directory) modified(path string) (time.Time, error) {
	info, err := os.Stat(filepath.Join(string(d), path))
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

func (d directory) alter(path, content string) error {
	modified, err := d.modified(path)
	if err != nil {
		return err
	}
	return d.write(path, content, modified)
}

// replace moves the directory into a new one beside it, and creates an empty directory in its place.
func (d directory) replace() error {
	aside, err := os.MkdirTemp(filepath.Dir(string(d)), "replaced-")
	if err != nil {
		return err
	}
	return errors.Join(os.Rename(string(d), filepath.Join(aside, "old")), os.MkdirAll(string(d), 0o755))
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// bucket is a store on an s3Server.
type bucket struct{ fake *s3.Server }

func (b bucket) read(path string) (string, error) {
	if o := b.fake.Get(path); o != nil {
		return string(o.Data), nil
	}
	return "", nil
}

func (b bucket) write(path, content string, modified time.Time) error {
	data := []byte(content)
	return b.fake.Put(&memory.Object{Key: path, Data: data, ETag: b.fake.ETag(data), Modified: modified}, nil)
}

func (b bucket) remove(path string) error {
	b.fake.Delete(path)
	return nil
}

func (b bucket) modified(path string) (time.Time, error) { return b.fake.Get(path).Modified, nil }

func (b bucket) alter(path, content string) error {
	old := b.fake.Get(path)
	altered := *old
	altered.Data, altered.ETag = []byte(content), b.fake.ETag([]byte(content))
	b.fake.Replace(old, &altered)
	return nil
}

// writeDelay is how long a slow bucket takes to write or delete an object.
const writeDelay = 300 * time.Millisecond

// slowDown delays the writes and deletions of jobs, so that steps can happen during a pass. Keys in
// subdirectories take longer, which leaves a pass partly done.
func (b bucket) slowDown() {
	b.fake.OnRequest(func(_ http.ResponseWriter, r *http.Request) (dropped bool) {
		if r.Method != http.MethodPut && r.Method != http.MethodDelete {
			return false
		}
		// The server notices that a request was canceled only after its body has been read.
		body, complete := fakehttp.Body(r)
		r.Body = io.NopCloser(bytes.NewReader(body))
		delay := writeDelay
		if strings.Contains(r.URL.Path, "/sub/") {
			delay *= 4
		}
		time.Sleep(delay)
		return !complete || r.Context().Err() != nil
	})
}

// s3Server serves the buckets of many sequences. It is safe for concurrent use.
type s3Server struct {
	endpoint string
	buckets  sync.Map // *s3.Server by bucket name
	policies sync.Map // string by bucket name
}

func startS3(t *testing.T) *s3Server {
	s := &s3Server{}
	s.endpoint = fakehttp.Start(t, s)
	return s
}

func (s *s3Server) addBucket(name string) bucket {
	fake := s3.New(s3.Habits{})
	s.buckets.Store(name, fake)
	return bucket{fake}
}

// bucket returns a bucket that exists.
func (s *s3Server) bucket(name string) bucket {
	fake, _ := s.buckets.Load(name)
	return bucket{fake.(*s3.Server)}
}

// ServeHTTP implements http.Handler.
func (s *s3Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	fake, exists := s.buckets.Load(name)
	switch query := r.URL.Query(); {
	case name == "":
		s.listBuckets(w)
	case !exists:
		http.NotFound(w, r)
	case query.Has("policy"):
		s.servePolicy(w, r, name)
	case r.Method == http.MethodGet && key != "" && query.Has("tagging"):
		fmt.Fprint(w, "<Tagging><TagSet/></Tagging>")
	case r.Method != http.MethodGet || !serveUnset(w, r, fake.(*s3.Server)):
		fake.(*s3.Server).ServeHTTP(w, r)
	}
}

func (s *s3Server) listBuckets(w http.ResponseWriter) {
	fmt.Fprint(w, "<ListAllMyBucketsResult><Buckets>")
	for name := range s.buckets.Range {
		fmt.Fprintf(w, "<Bucket><Name>%s</Name><CreationDate>2020-01-01T00:00:00.000Z</CreationDate></Bucket>", name)
	}
	fmt.Fprint(w, "</Buckets></ListAllMyBucketsResult>")
}

func (s *s3Server) servePolicy(w http.ResponseWriter, r *http.Request, name string) {
	switch policy, exists := s.policies.Load(name); {
	case r.Method == http.MethodPut:
		body, _ := fakehttp.Body(r)
		s.policies.Store(name, string(body))
	case r.Method == http.MethodDelete:
		s.policies.Delete(name)
	case exists:
		fmt.Fprint(w, policy)
	default:
		notFound(w, "NoSuchBucketPolicy")
	}
}

// unsetCodes holds the error codes of the settings that no bucket has, by query parameter.
var unsetCodes = map[string]string{
	"cors": "NoSuchCORSConfiguration", "encryption": "ServerSideEncryptionConfigurationNotFoundError",
	"lifecycle": "NoSuchLifecycleConfiguration", "object-lock": "ObjectLockConfigurationNotFoundError",
	"replication": "ReplicationConfigurationNotFoundError", "tagging": "NoSuchTagSet",
	"website": "NoSuchWebsiteConfiguration",
}

// serveUnset responds to a GET request if it reads a setting that the bucket lacks, and reports whether it did.
func serveUnset(w http.ResponseWriter, r *http.Request, fake *s3.Server) bool {
	for parameter := range r.URL.Query() {
		switch {
		case unsetCodes[parameter] != "":
			notFound(w, unsetCodes[parameter])
		case parameter == "notification":
			fmt.Fprint(w, "<NotificationConfiguration/>")
		case parameter == "versioning" && fake.Versioning() == "":
			fmt.Fprint(w, "<VersioningConfiguration/>")
		default:
			continue
		}
		return true
	}
	return false
}

func notFound(w http.ResponseWriter, code string) {
	w.WriteHeader(http.StatusNotFound)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}
