package objectcopy

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// corruptingSource holds the multipart object "k", and corrupts reads of its first part.
type corruptingSource struct {
	*memstore.Store
	damage func(read int32) byte // returns the bits to flip in a read, which counts from 1
	reads  atomic.Int32
}

func newCorruptingSource(t *testing.T, part int, damage func(read int32) byte) *corruptingSource {
	s := &corruptingSource{Store: memstore.New(), damage: damage}
	uploadInParts(t, memstore.Multipart{Store: s.Store}, "k", content(1050, 1), part)
	return s
}

func (s *corruptingSource) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	r, o, err := s.Store.Open(ctx, key, opts)
	if err != nil || opts.Offset > 0 {
		return r, o, err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, o, err
	}
	data[0] ^= s.damage(s.reads.Add(1))
	return io.NopCloser(bytes.NewReader(data)), o, nil
}

func TestCorruptReadOfAMultipartObject(t *testing.T) {
	once := func(read int32) byte { return byte(1 / read) }
	always := func(read int32) byte { return byte(read) }
	for name, wrap := range map[string]func(*memstore.Store) store.Destination{
		"parts":  func(s *memstore.Store) store.Destination { return memstore.Multipart{Store: s} },
		"ranges": func(s *memstore.Store) store.Destination { return &memstore.Disk{Store: s} },
	} {
		t.Run(name, func(t *testing.T) {
			for _, part := range []int{80, 1050} {
				src, dst := newCorruptingSource(t, part, once), memstore.New()
				b := newCopyBench(t, src, wrap(dst))
				res := b.copy(t.Context(), src.Listed("k"), nil)
				b.copied(res, src.Store, dst, "k")
				if res.SourceChecked != "etag" {
					t.Errorf("parts of %d bytes, one corrupt read: source checked by %q, want etag", part, res.SourceChecked)
				}

				src, dst = newCorruptingSource(t, part, always), memstore.New()
				res = newCopyBench(t, src, wrap(dst)).copy(t.Context(), src.Listed("k"), nil)
				if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || len(dst.Objects)+len(dst.Uploads) > 0 {
					t.Errorf("parts of %d bytes, only corrupt reads: copy = %v, %v, leaving %d objects and %d uploads; want a mismatch and none",
						part, res.Outcome, res.Err, len(dst.Objects), len(dst.Uploads))
				}
			}
		})
	}
}

// Parts of 79 bytes give the same count as the inferred ones of 80, but another ETag.
func TestRereadsStopOnlyIfTheyWereNeverUseful(t *testing.T) {
	for earlier, lastReads := range map[string]int32{"nothing": 1, "match": 2, "corruption": 2} {
		t.Run(earlier, func(t *testing.T) {
			src, dst := newCorruptingSource(t, 79, func(int32) byte { return 0 }), memstore.New()
			b := newCopyBench(t, src, memstore.Multipart{Store: dst})
			var log bytes.Buffer
			b.node.Log = slog.New(slog.NewTextHandler(&log, nil))
			copyKey := func(key string) (reads int32, proof string) {
				clear(dst.Objects)
				log.Reset()
				res := b.copy(t.Context(), src.Listed(key), nil)
				b.copied(res, src.Store, dst, key)
				return src.reads.Swap(0), res.SourceChecked
			}
			switch earlier {
			case "match":
				uploadInParts(t, memstore.Multipart{Store: src.Store}, "regular", content(1050, 2), 80)
				if reads, proof := copyKey("regular"); reads != 1 || proof != "etag" {
					t.Errorf("a regular object took %d reads and has the proof %q, want 1 and etag", reads, proof)
				}
			case "corruption":
				src.Fail(memstore.Fault{Op: "open", Nth: 3, Flip: true, At: 5})
				copyKey("k")
			}
			for i, want := range append(slices.Repeat([]int32{2}, maxFutileRereads), lastReads) {
				reads, proof := copyKey("k")
				if reads != want || proof != "" || !strings.Contains(log.String(), "key=k") {
					t.Errorf("copy %d: %d reads, proof %q, log %q; want %d reads, no proof and a warning", i+1, reads, proof, &log, want)
				}
			}
		})
	}
}
