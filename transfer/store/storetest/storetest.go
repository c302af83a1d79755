// Package storetest is the conformance suite for providers. It checks that a provider satisfies the
// contracts of package store.
package storetest

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"hash/crc64"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/minio/crc64nvme"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Harness provides one empty store to test, and describes its limitations.
type Harness struct {
	// Store is the store under test, opened as a destination. If it is nil, NewStore is used to
	// open one.
	Store store.Destination
	// NewStore opens another handle on the same location. It is nil if the store supports only one
	// handle.
	NewStore func(role store.Role) store.Destination
	// LeftOvers returns anything that should not exist when no write is in flight, such as
	// temporary files. It must inspect the backend directly rather than through the store, and is
	// nil if that is impossible.
	LeftOvers func() []string
	// Refuses returns why a key is invalid in this store, or "" if it is valid. Nil means that all
	// keys are valid.
	Refuses func(key string) string
	// HidesUploads is set if open uploads cannot be listed.
	HidesUploads bool
	// CopiesAsIs is set if Copy fails with class Permanent when asked to change the metadata.
	CopiesAsIs bool
	// ChecksSums is set if the store verifies the checksums sent with a write and rejects wrong
	// ones.
	ChecksSums bool
	// KeepsUploads is set if uploads cannot be aborted, and instead expire after some time.
	KeepsUploads bool
	// Forgets lists the properties that the server accepts but does not store. Valid values are
	// "class", "tags", "access" and "encryption".
	Forgets []string
	// RejectsClasses is set if the server rejects the provider's storage classes. The engine then
	// repeats the write without one.
	RejectsClasses bool
	// CreatesDespiteETag is set if a write with an ETag condition may create a missing key.
	CreatesDespiteETag bool
}

// writable returns m without the properties that the server rejects.
func (h Harness) writable(m store.Metadata) store.Metadata {
	if h.RejectsClasses {
		m.Class = store.StorageClass{}
	}
	return m
}

// refuses returns why a key cannot be tested, or "".
func (h Harness) refuses(key string) string {
	if h.Refuses == nil {
		return ""
	}
	return h.Refuses(key)
}

// check is one test case of the suite.
type check struct {
	name string
	// lacks returns why the case does not apply to a store, or "" if it does. Nil means that it
	// always applies.
	lacks func(Harness) string
	run   func(t *testing.T, h Harness)
}

// Run runs the suite, calling open to get a new empty store for each case. Cases that need a
// capability the store lacks are logged at the end, with the reason. If BRIGADE_CONFORMANCE names a
// file, Run appends one Result per case to it.
func Run(t *testing.T, open func(t *testing.T) Harness) {
	t.Helper()
	l := newLedger(t)
	for _, c := range slices.Concat(objectChecks(), listChecks(), writeChecks(), multipartChecks(), otherChecks(), detailChecks(), fidelityChecks()) {
		t.Run(c.name, func(t *testing.T) {
			h := open(t)
			if h.Store == nil {
				h.Store = h.NewStore(store.RoleDestination)
			}
			if c.lacks != nil {
				if reason := c.lacks(h); reason != "" {
					l.add(Result{Case: c.name, Lacks: reason})
					return
				}
			}
			defer func() { l.add(Result{Case: c.name, Failed: t.Failed()}) }()
			c.run(t, h)
			noLeftOvers(t, h)
		})
	}
	l.print(t)
}

func noLeftOvers(t *testing.T, h Harness) {
	t.Helper()
	if h.LeftOvers == nil {
		return
	}
	if left := h.LeftOvers(); len(left) > 0 {
		t.Errorf("found leftovers %q, want none", left)
	}
}

// content returns n pseudorandom bytes that are determined by seed.
func content(n int, seed uint64) []byte {
	b := make([]byte, n)
	r := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), 'b'})
	_, _ = r.Read(b) // never fails
	return b
}

// sumsOf computes the checksums that a sender may supply with content.
func sumsOf(b []byte) store.Checksums {
	sum := md5.Sum(b)
	return store.Checksums{
		MD5: string(sum[:]), CRC64NVME: bigEndian(crc64nvme.Checksum(b)), CRC64ECMA: bigEndian(crc64.Checksum(b, crc64.MakeTable(crc64.ECMA))),
		CRC32C: string(binary.BigEndian.AppendUint32(nil, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))),
	}
}

func bigEndian(v uint64) string {
	return string(binary.BigEndian.AppendUint64(nil, v))
}

func inMemory(b []byte) store.Body { return store.Body{Bytes: b, Size: int64(len(b))} }

// streamed returns a body whose Reader implements nothing but io.Reader.
func streamed(b []byte) store.Body {
	return store.Body{Reader: struct{ io.Reader }{bytes.NewReader(b)}, Size: int64(len(b))}
}

// unless returns the reason why a case does not apply, or "" if the store has what it needs.
func unless(has bool, reason string) string {
	if has {
		return ""
	}
	return reason
}

// implements reports whether the store has the optional interface T.
func implements[T any](h Harness) bool {
	_, ok := h.Store.(T)
	return ok
}

func mustStat(t *testing.T, s store.Source, key string) store.Object {
	t.Helper()
	o, err := s.Stat(t.Context(), key)
	if err != nil {
		t.Fatalf("Stat(%q) error = %v, want nil", key, err)
	}
	return o
}

func put(t *testing.T, s store.Destination, key string, b []byte) store.Object {
	t.Helper()
	return putBody(t, s, key, inMemory(b), store.Metadata{})
}

func putBody(t *testing.T, s store.Destination, key string, body store.Body, meta store.Metadata) store.Object {
	t.Helper()
	o, err := s.Put(t.Context(), key, body, store.PutOptions{Meta: meta})
	if err != nil {
		t.Fatalf("Put(%q) error = %v, want nil", key, err)
	}
	return o
}

// putAll writes a small object for each key, concurrently.
func putAll(t *testing.T, s store.Destination, keys []string) {
	t.Helper()
	work := make(chan string)
	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			for key := range work {
				if _, err := s.Put(t.Context(), key, inMemory([]byte("x")), store.PutOptions{}); err != nil {
					t.Errorf("Put(%q) error = %v, want nil", key, err)
				}
			}
		})
	}
	for _, key := range keys {
		work <- key
	}
	close(work)
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

func read(t *testing.T, s store.Source, key string, opts store.OpenOptions) ([]byte, store.Object) {
	t.Helper()
	r, o, err := s.Open(t.Context(), key, opts)
	if err != nil {
		t.Fatalf("Open(%q) error = %v, want nil", key, err)
	}
	b, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil {
		t.Fatalf("reading %q: error = %v, want nil", key, err)
	}
	return b, o
}

func readWhole(t *testing.T, s store.Source, key string) []byte {
	t.Helper()
	b, _ := read(t, s, key, store.OpenOptions{Length: -1})
	return b
}

// absent fails the test if key exists.
func absent(t *testing.T, s store.Source, key string) {
	t.Helper()
	// The case may have canceled the test's own context.
	if o, err := s.Stat(context.WithoutCancel(t.Context()), key); store.ClassOf(err) != store.NotFound {
		t.Errorf("stat %q = %+v, %v; want class %q", key, o, err, store.NotFound)
	}
}

func wantClass(t *testing.T, what string, err error, want ...store.Class) {
	t.Helper()
	if got := store.ClassOf(err); !slices.Contains(want, got) {
		t.Errorf("%s: error %v of class %q, want %q", what, err, got, want)
	}
}

// list reads a listing to the end and checks the invariants of its pages. It omits directories,
// which a file system lists in addition to the keys that were written.
func list(t *testing.T, s store.Source, opts store.ListOptions) []store.Object {
	t.Helper()
	l := s.List(opts)
	var all []store.Object
	for {
		page, err := l.Next(t.Context())
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatalf("listing with %+v: error = %v, want nil", opts, err)
		}
		if len(page) == 0 {
			t.Fatalf("list %+v: an empty page", opts)
		}
		if opts.Page > 0 && len(page) > opts.Page {
			t.Fatalf("list %+v: a page has %d keys, more than requested", opts, len(page))
		}
		all = append(all, slices.DeleteFunc(page, func(o store.Object) bool { return o.Kind == store.KindDir })...)
	}
	if err := l.Close(); err != nil {
		t.Errorf("close listing: %v", err)
	}
	return all
}

func keysOf(objects []store.Object) []string {
	keys := make([]string, len(objects))
	for i, o := range objects {
		keys[i] = o.Key
	}
	return keys
}
