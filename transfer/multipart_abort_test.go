package transfer

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestMustAbortUpload(t *testing.T) {
	for _, row := range []struct {
		id   string
		err  error
		want bool
	}{{"id", errInScene, true}, {"id", nil, false}, {"id", ErrStopped, false}, {"", errInScene, false}} {
		if got := mustAbortUpload(row.id, row.err); got != row.want {
			t.Errorf("mustAbortUpload(%q, %v) = %t, want %t", row.id, row.err, got, row.want)
		}
	}
}

func TestInheritedUploadsToAbort(t *testing.T) {
	const folder = "brigade-20240501T120000Z-0123abcd/"
	job := &Job{Filter: &filter.Filter{Reserved: []string{"backup/"}}}
	for _, row := range []struct {
		upload, settled string
		update, want    bool
	}{
		{"k", "k", true, true},
		{"k", "k", false, false},
		{"other", "k", true, false},
		{"backup/" + folder + "k", "k", false, true},
		{"backup/" + folder + "other", "k", false, false},
		{"data/" + folder + "k", "k", false, false},
		{"backup/k", "", false, false},
	} {
		job.Update = row.update
		if got := job.isObsoleteUpload(row.upload, row.settled); got != row.want {
			t.Errorf("isObsoleteUpload(%q, %q) = %t with Update = %t, want %t",
				row.upload, row.settled, got, row.update, row.want)
		}
	}
	for _, row := range []struct {
		key, to         string
		attempted, want bool
	}{
		{"k", "", false, true},
		{"k", "", true, false},
		{"backup/k", "", false, false},
		{"k", "l", false, true},
		{"k", "k", false, false},
	} {
		if got := job.isUnusedUpload(row.key, row.to, row.attempted); got != row.want {
			t.Errorf("isUnusedUpload(%q, %q, %t) = %t, want %t", row.key, row.to, row.attempted, got, row.want)
		}
	}
}

// openUpload adds an upload to the scene's key that began at hour n and has some parts.
func openUpload(id string, n float64, parts int) sceneFact {
	return theDst.with(func(o *sceneSide) {
		u := &memUpload{key: o.Key, began: hour(n), parts: map[int]memPart{}}
		for i := range parts {
			u.parts[i+1] = memPart{}
		}
		o.mem.uploads[id] = u
	})
}

func TestAbortOfPlannedUpload(t *testing.T) {
	orphan := openUpload("orphan", 0, 0)
	sceneRows{
		{"orphan", orphan, 0},
		{"known", openUpload("known", 0, 0), 1},
		{"older than the plan", openUpload("other", -1, 0), 1},
		{"has a part", openUpload("other", 0, 1), 1},
		{"two candidates", given(orphan, openUpload("other", 0, 0)), 2},
		{"listing is denied", given(orphan, theDst.denies("uploads")), 1},
		{"listing fails", given(orphan, theDst.fails("uploads")), errInScene},
		{"has just ended", given(orphan, theDst.returns("parts", errorOfClass(store.NotFound))), 1},
		{"its parts are unknown", given(orphan, theDst.fails("parts")), errInScene},
	}.check(t, nil, func(s *scene) any {
		to := memMultipart{s.sides[theDst].mem}
		plan := Upload{Key: "k", Known: []string{"known"}, Planned: hour(0).Add(time.Millisecond)}
		err := uploadstate.Abort(s.ctx, to, plan)
		return valueOr(len(to.uploads), err)
	})
}

// closingCommitter counts the uploads that are removed from a task's state.
type closingCommitter struct {
	Committer
	closed int
}

func (c *closingCommitter) CloseUpload(context.Context, string) error {
	c.closed++
	return nil
}

func TestAbortForgetsUpload(t *testing.T) {
	inherits := func(s *scene) {
		s.job.Destination = memMultipart{s.sides[theDst].mem}
		s.task.Uploads = []Upload{{Key: "k", ID: "id"}, {Key: "other", ID: "other"}}
	}
	shared := given(inherits, jobUpdates, openUpload("id", 0, 1))
	closedBy := func(abort func(*scene) error) func(*scene) any {
		return func(s *scene) any {
			committer := &closingCommitter{}
			s.committer = committer
			err := abort(s)
			return valueOr(committer.closed, err)
		}
	}
	t.Run("dropUploads", func(t *testing.T) {
		sceneRows{
			{"aborted", theDst.gets(1, "abort"), 1},
			{"only other keys", func(s *scene) { s.task.Uploads = s.task.Uploads[1:] }, 0},
			{"the abort fails", theDst.fails("abort"), 0},
			{"canceled", theDst.returns("abort", errorOfClass(store.Canceled)), store.Canceled},
			{"fenced", given(func(s *scene) { s.bench.fence = ErrFenced }, theDst.gets(0, "abort")), ErrFenced},
			{"no multipart uploads", func(s *scene) { s.job.Destination = s.sides[theDst].mem }, 0},
		}.check(t, shared, closedBy(func(s *scene) error { return s.dropUploads(s.ctx, "k") }))
	})
	t.Run("abandon", func(t *testing.T) {
		sceneRows{
			{"aborted", nil, 1},
			{"the abort fails", theDst.fails("abort"), errInScene},
			{"the abort is denied", theDst.denies("abort"), 1},
		}.check(t, shared, closedBy(func(s *scene) error { return s.upload().abandon(s.ctx, "id") }))
	})
}

func TestAbortOutlastsWhatFailedTheObject(t *testing.T) {
	src, dst := newMemStore(), newMemStore()
	dst.fail(memFault{op: "part", times: -1, err: memErr("part", "k", store.Throttled, "planned")})
	dst.fail(memFault{op: "abort", times: 3 * request.MaxAttempts, err: memErr("abort", "k", store.Throttled, "planned")})
	b := newCopyBench(t, src, memMultipart{dst})
	if res := b.copy(t.Context(), src.set("k", content(1500, 1)), nil); res.Outcome != record.Failed {
		t.Errorf("copy() outcome = %s, want failed", res.Outcome)
	}
	b.clean(src, dst)
}

func TestUploadThatCannotBeResumedIsAborted(t *testing.T) {
	src, dst := newMemStore(), newMemStore()
	o := src.set("k", content(1950, 1))
	first, next := newCopyBench(t, src, memMultipart{dst}), newCopyBench(t, src, memMultipart{dst})
	dst.fail(memFault{op: "part", nth: 10, do: first.fence})
	first.copy(t.Context(), o, nil)
	next.task.Uploads = first.committer.left()
	dst.fail(memFault{op: "parts", times: -1, err: memErr("parts", "k", store.Throttled, "planned")})
	if res := next.copy(t.Context(), o, nil); res.Outcome != record.Failed {
		t.Errorf("copy() outcome = %s, want failed", res.Outcome)
	}
	next.clean(src, dst)
}
