package conformance

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/crc64"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/minio/crc64nvme"
	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/store"
)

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
	return store.Body{Reader: &stream{bytes.NewReader(b), b}, Size: int64(len(b))}
}

type stream struct {
	io.Reader
	content []byte
}

// rewound returns a body for another attempt. The previous attempt may still be reading its own.
func rewound(body store.Body) store.Body {
	if s, ok := body.Reader.(*stream); ok {
		body.Reader = streamed(s.content).Reader
	}
	return body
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

func mustStat(t *T, s store.Source, key string) store.Object {
	o, err := t.stat(s, key)
	if err != nil {
		t.Fatalf("Stat(%q) error = %v, want nil", key, err)
	}
	return o
}

func put(t *T, s store.Destination, key string, b []byte) store.Object {
	return putBody(t, s, key, inMemory(b), store.Metadata{})
}

func putBody(t *T, s store.Destination, key string, body store.Body, meta store.Metadata) store.Object {
	o, err := t.put(s, key, body, store.PutOptions{Meta: meta})
	if err != nil {
		t.Fatalf("Put(%q) error = %v, want nil", key, err)
	}
	return o
}

// putAll writes a small object for each key, concurrently.
func putAll(t *T, s store.Destination, keys []string) {
	puts, untilFailure := errgroup.WithContext(t.ctx)
	puts.SetLimit(16)
	for _, key := range keys {
		puts.Go(func() error {
			if err := context.Cause(untilFailure); err != nil {
				return err
			}
			write := func() error {
				_, err := t.put(s, key, inMemory([]byte("x")), store.PutOptions{})
				return err
			}
			if t.retries {
				return write()
			}
			// Some concurrent writes fail on servers that create a directory for each prefix.
			return Retry(t.ctx, write)
		})
	}
	if err := puts.Wait(); err != nil {
		t.Fatalf("Put() error = %v, want nil", err)
	}
}

func read(t *T, s store.Source, key string, opts store.OpenOptions) (b []byte, o store.Object) {
	err := t.do(func() error {
		r, opened, err := s.Open(t.Context(), key, opts)
		if err != nil {
			return err
		}
		o = opened
		b, err = io.ReadAll(r)
		return errors.Join(err, r.Close())
	})
	if err != nil {
		t.Fatalf("reading %q: error = %v, want nil", key, err)
	}
	return b, o
}

func readWhole(t *T, s store.Source, key string) []byte {
	b, _ := read(t, s, key, store.OpenOptions{Length: -1})
	return b
}

// absent fails the test if key exists.
func absent(t *T, s store.Source, key string) {
	// The case may have canceled the test's own context.
	o, err := get(t, func() (store.Object, error) { return s.Stat(context.WithoutCancel(t.Context()), key) })
	if store.ClassOf(err) != store.NotFound {
		t.Errorf("Stat(%q) = %s, %v; want class %q", key, describe(o), err, store.NotFound)
	}
}

// describe returns the properties of an object that a message needs.
func describe(o store.Object) string {
	return fmt.Sprintf("%q with %d bytes and ETag %q", o.Key, o.Size, o.ETag)
}

func wantClass(t *T, what string, err error, want ...store.Class) {
	if got := store.ClassOf(err); !slices.Contains(want, got) {
		t.Errorf("%s: error %v of class %q, want %q", what, err, got, want)
	}
}

// list reads a listing to the end and checks the invariants of its pages. It omits directories,
// which a file system lists in addition to the keys that were written.
func list(t *T, s store.Source, opts store.ListOptions) []store.Object {
	what := fmt.Sprintf("listing from %q in pages of %d", opts.From, opts.Page)
	l := s.List(opts)
	var all []store.Object
	for {
		ended := false
		page, err := get(t, func() ([]store.Object, error) {
			page, err := l.Next(t.Context())
			ended = err == io.EOF
			if err == nil || ended {
				return page, nil
			}
			if r, ok := l.(store.Resumer); !ok || !r.Resumes() {
				_ = l.Close() // it has already failed
				if len(all) > 0 && s.Abilities().CanSeek() {
					opts.From = store.Next(all[len(all)-1].Key)
				} else {
					all = nil
				}
				l = s.List(opts)
			}
			return nil, err
		})
		if ended {
			break
		}
		if err != nil {
			t.Fatalf("%s: error = %v, want nil", what, err)
		}
		if len(page) == 0 {
			t.Fatalf("%s: a page is empty", what)
		}
		if opts.Page > 0 && len(page) > opts.Page {
			t.Fatalf("%s: a page has %d keys", what, len(page))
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

// diffKeys describes the first difference between a listing and the expected keys, or returns "".
func diffKeys(got, want []string) string {
	for i := range max(len(got), len(want)) {
		switch {
		case i < len(want) && (i >= len(got) || got[i] != want[i] && !slices.Contains(got, want[i])):
			return fmt.Sprintf("the listing omits %.60q, and has %d of %d keys", want[i], len(got), len(want))
		case i >= len(want) || got[i] != want[i]:
			return fmt.Sprintf("the listing has the unexpected key %.60q at position %d", got[i], i+1)
		}
	}
	return ""
}
