package transfer

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// corruptingSource holds the multipart object "k", and corrupts reads of its first part.
type corruptingSource struct {
	*memStore
	damage func(read int32) byte // returns the bits to flip in a read, which counts from 1
	reads  atomic.Int32
}

func newCorruptingSource(t *testing.T, part int, damage func(read int32) byte) *corruptingSource {
	s := &corruptingSource{memStore: newMemStore(), damage: damage}
	uploadInParts(t, memMultipart{s.memStore}, "k", content(1050, 1), part)
	return s
}

func (s *corruptingSource) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	r, o, err := s.memStore.Open(ctx, key, opts)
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
	for name, wrap := range map[string]func(*memStore) store.Destination{
		"parts":  func(s *memStore) store.Destination { return memMultipart{s} },
		"ranges": func(s *memStore) store.Destination { return &memDisk{s} },
	} {
		t.Run(name, func(t *testing.T) {
			for _, part := range []int{80, 1050} {
				src, dst := newCorruptingSource(t, part, once), newMemStore()
				b := newCopyBench(t, src, wrap(dst))
				res := b.copy(t.Context(), src.listed("k"), nil)
				b.copied(res, src.memStore, dst, "k")
				if res.SourceChecked != "etag" {
					t.Errorf("parts of %d bytes, one corrupt read: source checked by %q, want etag", part, res.SourceChecked)
				}

				src, dst = newCorruptingSource(t, part, always), newMemStore()
				res = newCopyBench(t, src, wrap(dst)).copy(t.Context(), src.listed("k"), nil)
				if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || len(dst.objects)+len(dst.uploads) > 0 {
					t.Errorf("parts of %d bytes, only corrupt reads: copy = %v, %v, leaving %d objects and %d uploads; want a mismatch and none",
						part, res.Outcome, res.Err, len(dst.objects), len(dst.uploads))
				}
			}
		})
	}
}

// Parts of 79 bytes give the same count as the inferred ones of 80, but another ETag.
func TestRereadsStopOnlyIfTheyWereNeverUseful(t *testing.T) {
	for earlier, lastReads := range map[string]int32{"nothing": 1, "match": 2, "corruption": 2} {
		t.Run(earlier, func(t *testing.T) {
			src, dst := newCorruptingSource(t, 79, func(int32) byte { return 0 }), newMemStore()
			b := newCopyBench(t, src, memMultipart{dst})
			var log bytes.Buffer
			b.n.Log = slog.New(slog.NewTextHandler(&log, nil))
			copyKey := func(key string) (reads int32, proof string) {
				clear(dst.objects)
				log.Reset()
				res := b.copy(t.Context(), src.listed(key), nil)
				b.copied(res, src.memStore, dst, key)
				return src.reads.Swap(0), res.SourceChecked
			}
			switch earlier {
			case "match":
				uploadInParts(t, memMultipart{src.memStore}, "regular", content(1050, 2), 80)
				if reads, proof := copyKey("regular"); reads != 1 || proof != "etag" {
					t.Errorf("a regular object took %d reads and has the proof %q, want 1 and etag", reads, proof)
				}
			case "corruption":
				src.fail(memFault{op: "open", nth: 3, flip: true, at: 5})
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

func TestETagMismatchIsRecorded(t *testing.T) {
	for _, readTwice := range []bool{true, false} {
		for _, dst := range []testStore{memMultipart{newMemStore()}, newMemDisk()} {
			src := newMemStore()
			uploadInParts(t, memMultipart{src}, "uneven", content(1050, 1), 79)
			b := newBench(t, src, dst)
			tuning := &b.n.Tuning
			tuning.BufferedMax, tuning.MultipartMin, tuning.PartUnit, tuning.PartMin = 64, 1000, 10, 50
			if !readTwice {
				b.job.learned.rereads.futile.Store(maxFutileRereads)
			}
			b.pass()
			want := record.ETagMismatchReason(readTwice)
			if r := b.record("uneven"); r.Outcome != record.Copied || r.Reason != want {
				t.Errorf("copy to %T = %s with reason %q, want copied with %q", dst, r.Outcome, r.Reason, want)
			}
		}
	}
}
