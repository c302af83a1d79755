package objectcopy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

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

// Parts of 79 bytes give the same count as the inferred ones of 80, but another ETag. That mismatch is
// no reason to doubt the server's ETags.
func TestGuessedPartSizesDoNotStopRereads(t *testing.T) {
	for _, earlier := range []string{"nothing", "match", "corruption"} {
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
			for i, want := range slices.Repeat([]int32{2}, maxFutileRereads+1) {
				reads, proof := copyKey("k")
				if reads != want || proof != "" || !strings.Contains(log.String(), "key=k") {
					t.Errorf("copy %d: %d reads, proof %q, log %q; want %d reads, no proof and a warning", i+1, reads, proof, &log, want)
				}
			}
		})
	}
}

// oneRequestBench copies objects of the corruptingSource in one request.
func oneRequestBench(t *testing.T, src store.Source, dst store.Destination, buffered bool) *copyBench {
	b := newCopyBench(t, src, dst)
	b.node.Tuning.MultipartMin = 2000
	if buffered {
		b.node.Tuning.BufferedMax = 1999
	}
	return b
}

func TestCorruptReadOfASmallMultipartObject(t *testing.T) {
	once := func(read int32) byte { return byte(1 / read) }
	always := func(read int32) byte { return byte(read) }
	for _, buffered := range []bool{false, true} {
		for _, part := range []int{350, 1050} {
			for _, dst := range []testStore{memstore.New(), memstore.NewDisk()} {
				src := newCorruptingSource(t, part, always)
				res := oneRequestBench(t, src, dst, buffered).copy(t.Context(), src.Listed("k"), nil)
				if store.ClassOf(res.Err) != store.Mismatch || len(dst.Mem().Objects) > 0 {
					t.Errorf("buffered %t, parts of %d bytes: copy = %v, %v; want a mismatch and no object", buffered, part, res.Outcome, res.Err)
				}

				src = newCorruptingSource(t, part, once)
				b := oneRequestBench(t, src, dst, buffered)
				res = b.copy(t.Context(), src.Listed("k"), nil)
				b.copied(res, src.Store, dst.Mem(), "k")
				if res.SourceChecked != "etag" || res.ETagMismatch != "" {
					t.Errorf("buffered %t, parts of %d bytes: source checked by %q (%s), want etag", buffered, part, res.SourceChecked, res.ETagMismatch)
				}
			}
		}
	}
}

// partReporter reports the size of the first part of its objects.
type partReporter struct {
	*corruptingSource
	part  int64
	asked int
}

func (s *partReporter) StatPart(_ context.Context, _, _ string, number int) (store.PartInfo, error) {
	if number > 1 {
		return store.PartInfo{}, nil
	}
	s.asked++
	return store.PartInfo{Size: s.part}, nil
}

func TestRequestsToCheckASmallMultipartObject(t *testing.T) {
	src, dst := &partReporter{corruptingSource: newCorruptingSource(t, 350, func(int32) byte { return 0 })}, memstore.New()
	b := oneRequestBench(t, src, dst, false)
	for i, step := range []struct {
		part, reported int64
		want           string // reads, requests for the part size, the check, and whether a mismatch is recorded
	}{
		{350, 350, `1 0 "etag" false`}, // a likely size
		{400, 400, `2 1 "etag" false`}, // an unlikely one
		{400, 400, `1 0 "etag" false`}, // which has been learned
		{525, 525, `1 0 "etag" false`},
		{410, 0, `2 1 "" true`},
	} {
		clear(dst.Objects)
		uploadInParts(t, memstore.Multipart{Store: src.Store}, "k", content(1050, uint64(i)), int(step.part))
		src.part, src.asked = step.reported, 0
		res := b.copy(t.Context(), src.Listed("k"), nil)
		b.copied(res, src.Store, dst, "k")
		got := fmt.Sprintf("%d %d %q %t", src.reads.Swap(0), src.asked, res.SourceChecked, res.ETagMismatch != "")
		if got != step.want {
			t.Errorf("copy %d, in parts of %d bytes, gives %s, want %s", i+1, step.part, got, step.want)
		}
	}
}

func TestOnlyFirstCopiesStopRereading(t *testing.T) {
	for _, threshold := range []int64{1000, 2000} {
		src, dst := newCorruptingSource(t, 79, func(read int32) byte { return byte(read) }), memstore.New()
		b := newCopyBench(t, src, memstore.Multipart{Store: dst})
		b.node.Tuning.MultipartMin = threshold
		b.learned.rereads.futile.Store(maxFutileRereads)
		res := b.copy(t.Context(), src.Listed("k"), nil)
		if reads := src.reads.Load(); reads != 1 || res.SourceChecked != "" || res.ETagMismatch == "" {
			t.Errorf("threshold %d: a first copy took %d reads and is checked by %q; want 1 read and a recorded mismatch", threshold, reads, res.SourceChecked)
		}
		dst.Set("k", []byte("old"))
		b.node.Tuning.PartPatience = time.Minute
		res = b.copy(t.Context(), src.Listed("k"), new(dst.Listed("k")))
		if store.ClassOf(res.Err) != store.Mismatch || string(dst.Data("k")) != "old" {
			t.Errorf("threshold %d: a replacement = %v, %v; want a mismatch that keeps the previous copy", threshold, res.Outcome, res.Err)
		}
	}
}

func TestETagOfAnEncryptedObjectIsNotChecked(t *testing.T) {
	src, dst := newCorruptingSource(t, 79, func(int32) byte { return 0 }), memstore.New()
	src.Objects["k"].Meta = &store.Metadata{Encryption: store.EncryptionKMS}
	res := oneRequestBench(t, src, dst, false).copy(t.Context(), src.Listed("k"), nil)
	if reads := src.reads.Load(); res.Err != nil || reads != 1 || res.ETagMismatch != "" {
		t.Errorf("copy = %v after %d reads, with the mismatch %q; want one read and none", res.Err, reads, res.ETagMismatch)
	}
}
