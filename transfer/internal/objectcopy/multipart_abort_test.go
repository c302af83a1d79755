package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestMustAbortUpload(t *testing.T) {
	for _, row := range []struct {
		id   string
		err  error
		want bool
	}{{"id", errInScene, true}, {"id", nil, false}, {"id", limit.ErrStopped, false}, {"", errInScene, false}} {
		if got := mustAbortUpload(row.id, row.err); got != row.want {
			t.Errorf("mustAbortUpload(%q, %v) = %t, want %t", row.id, row.err, got, row.want)
		}
	}
}

// openUpload adds an upload to the scene's key that began at hour n and has some parts.
func openUpload(id string, n float64, parts int) sceneFact {
	return theDst.with(func(o *sceneSide) {
		u := &memstore.Upload{Key: o.Key, Began: hour(n), Parts: map[int]memstore.Part{}}
		for i := range parts {
			u.Parts[i+1] = memstore.Part{}
		}
		o.mem.Uploads[id] = u
	})
}

func TestAbortOutlastsWhatFailedTheObject(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	dst.Fail(memstore.Fault{Op: "part", Times: -1, Err: memstore.Error("part", "k", store.Throttled, "planned")})
	dst.Fail(memstore.Fault{Op: "abort", Times: 3 * request.MaxAttempts, Err: memstore.Error("abort", "k", store.Throttled, "planned")})
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	if res := b.copy(t.Context(), src.Set("k", content(1500, 1)), nil); res.Outcome != record.Failed {
		t.Errorf("copy() outcome = %s, want failed", res.Outcome)
	}
	b.clean(src, dst)
}

func TestUploadThatCannotBeResumedIsAborted(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	o := src.Set("k", content(1950, 1))
	first, next := newCopyBench(t, src, memstore.Multipart{Store: dst}), newCopyBench(t, src, memstore.Multipart{Store: dst})
	dst.Fail(memstore.Fault{Op: "part", Nth: 10, Do: first.fence})
	first.copy(t.Context(), o, nil)
	next.inherited = first.committer.left()
	dst.Fail(memstore.Fault{Op: "parts", Times: -1, Err: memstore.Error("parts", "k", store.Throttled, "planned")})
	if res := next.copy(t.Context(), o, nil); res.Outcome != record.Failed {
		t.Errorf("copy() outcome = %s, want failed", res.Outcome)
	}
	next.clean(src, dst)
}

func TestAbandonForgetsUpload(t *testing.T) {
	shared := given(func(s *scene) { s.job.Destination = memstore.Multipart{Store: s.sides[theDst].mem} }, openUpload("id", 0, 1))
	sceneRows{
		{"aborted", nil, 1},
		{"the abort fails", theDst.fails("abort"), errInScene},
		{"the abort is denied", theDst.denies("abort"), 1},
	}.check(t, shared, func(s *scene) any {
		err := s.upload().abandon(s.ctx, "id")
		return valueOr(len(s.bench.committer.log), err) // The only commit closes the upload.
	})
}
