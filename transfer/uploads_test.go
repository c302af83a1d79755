package transfer

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestInheritedUploadsToAbort(t *testing.T) {
	const folder = "brigade-20240501T120000Z-0123abcd/"
	job := &Job{Options: Options{Filter: &filter.Filter{Reserved: []string{"backup/"}}}}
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
		u := &memstore.Upload{Key: o.Key, Began: hour(n), Parts: map[int]memstore.Part{}}
		for i := range parts {
			u.Parts[i+1] = memstore.Part{}
		}
		o.mem.Uploads[id] = u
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
		s.job.Destination = memstore.Multipart{Store: s.sides[theDst].mem}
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
}
