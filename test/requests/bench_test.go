//go:build integration

package requests_test

import (
	"crypto/md5"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
)

// bench has one or two stores, whose servers count their requests.
type bench struct {
	*testing.T
	dir, state string
	objects    int
	places     []string
	source     *memory.Bucket // nil for a directory
	copies     *memory.Bucket // the destination; nil for a directory
	etag       func([]byte) string
	requests   atomic.Int64
	kinds      kindCounts
	onRequest  atomic.Pointer[func(count int64)] // may be nil

	crashed      bool            // a process has been killed
	node         *driver.Process // nil until a step needs it
	job, jobLine string          // the node's job, and the step's line that it stands for
}

// kindCounts counts requests by server, method and subresource, to explain a failure.
type kindCounts struct {
	mu     sync.Mutex
	counts map[string]int
}

func (k *kindCounts) add(server string, r *http.Request) {
	kind := server + " " + r.Method
	for _, name := range []string{"list-type", "versions", "delete", "acl", "tagging"} {
		if r.URL.Query().Has(name) {
			kind += "?" + name
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.counts == nil {
		k.counts = map[string]int{}
	}
	k.counts[kind]++
}

// take returns the counts since the previous call.
func (k *kindCounts) take() (counts map[string]int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	counts, k.counts = k.counts, nil
	return counts
}

// newBench returns a bench with the kinds of stores in ends, the first of which has the objects.
func newBench(t *testing.T, ends string, objects int) *bench {
	b := &bench{T: t, dir: t.TempDir(), state: t.TempDir(), objects: objects}
	for _, kind := range strings.Fields(ends) {
		b.addStore(kind)
	}
	b.fill("first", 24*time.Hour)
	return b
}

func (b *bench) program() driver.Program {
	env := []string{"HOME=" + b.dir, "XDG_STATE_HOME=" + b.state, "BRIGADE_DATA=" + filepath.Join(b.dir, "node")}
	for i, place := range b.places {
		if strings.Contains(place, "://") {
			env = append(env, driver.Credentials("key", "secret", []string{"SRC", "DST"}[i])...)
		}
	}
	return driver.Program{Path: program, Dir: b.dir, Env: env}
}

// run runs a command that must succeed, and returns its standard output.
func (b *bench) run(args ...string) []byte {
	b.Helper()
	out, err := b.program().Output(b.Context(), args...)
	if err != nil {
		b.Fatal(err)
	}
	return out
}

// checkDeleted fails the test if a step should have deleted objects, and has not.
func (b *bench) checkDeleted(s step) {
	emptied := b.copies
	if s.command() == "rm" {
		emptied = b.source
	} else if s.before != "clear" {
		return
	}
	if emptied.Get("in/"+objectKey(1)) != nil {
		b.Errorf("%s deleted nothing", s.line)
	}
}

// addStore adds the source or the destination.
func (b *bench) addStore(kind string) {
	role := []string{"source", "destination"}[len(b.places)]
	serve := func(h http.Handler) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			count := b.requests.Add(1)
			b.kinds.add(role, r)
			if hook := b.onRequest.Load(); hook != nil {
				(*hook)(count)
			}
			if r.URL.Query().Has("delete") {
				time.Sleep(20 * time.Millisecond) // Batches fill up while another one is in flight.
			}
			h.ServeHTTP(w, r)
		}))
		b.Cleanup(s.Close)
		return url.QueryEscape(s.URL)
	}
	var place string
	var bucket *memory.Bucket
	etag := func(data []byte) string { return fmt.Sprintf("%X", md5.Sum(data)) }
	switch kind {
	case "disk":
		place = filepath.Join(b.dir, fmt.Sprint("files", len(b.places)))
	case "same":
		place = strings.Replace(b.places[0], "/in/", "/out/", 1)
	case "s3", "opaque":
		s := fakes3.New(fakes3.Habits{MinIO: true})
		place, bucket, etag = "s3://bucket/in/?region=us-east-1&endpoint="+serve(s), s.Bucket, s.ETag
		if kind == "opaque" { // The listings then have no checksums to compare.
			etag = func(data []byte) string { return "x" + s.ETag(data) }
		}
	default:
		s := fakeoss.New(fakeoss.Options{AccessKey: "key", SecretKey: "secret"})
		place, bucket = "oss://bucket/in/?region=cn-hangzhou&endpoint="+serve(s), s.NewBucket("bucket")
		if kind == "history" {
			bucket.SetVersioning("Enabled")
		}
	}
	b.places = append(b.places, place)
	if len(b.places) == 1 {
		b.source, b.etag = bucket, etag
	} else {
		b.copies = bucket
	}
}

// objectKey returns a key without a directory, because the requests for one depend on scheduling.
func objectKey(i int) string { return fmt.Sprintf("%06d", i) }

// fill writes every source object. Recent objects get additional checks.
func (b *bench) fill(text string, age time.Duration) {
	for i := range b.objects {
		data, at := fmt.Append(nil, text, i), time.Now().Add(-age)
		var err error
		if b.source == nil {
			path := filepath.Join(b.places[0], objectKey(i))
			err = errors.Join(os.MkdirAll(b.places[0], 0o700), os.WriteFile(path, data, 0o600), os.Chtimes(path, at, at))
		} else {
			err = b.source.Put(&memory.Object{Key: "in/" + objectKey(i), Data: data, ETag: b.etag(data), Type: "Normal", Modified: at}, nil)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

// prepare can "forget" the state, "change" every source object, "age" the copies, or "clear" the
// source of all but one object.
func (b *bench) prepare(change string) {
	switch change {
	case "age":
		copies, _ := b.copies.List("", "", b.objects)
		for _, o := range copies {
			aged := *o
			aged.Modified = time.Now().Add(-30 * time.Minute)
			b.copies.Replace(o, &aged)
		}
	case "forget":
		b.state = b.TempDir()
	case "change":
		b.fill("longer", time.Hour)
	case "clear":
		b.prepare("age") // Recent objects are not deleted.
		for i := 1; i < b.objects; i++ {
			if b.source != nil {
				b.source.Delete("in/" + objectKey(i))
			} else if err := os.Remove(filepath.Join(b.places[0], objectKey(i))); err != nil {
				b.Fatal(err)
			}
		}
	}
}
