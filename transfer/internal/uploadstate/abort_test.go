package uploadstate

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var planned = time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)

// openUpload is an upload for the key "k" that began some time after the plan.
type openUpload struct {
	id    string
	after time.Duration
	parts int
}

func storeWith(uploads ...openUpload) memstore.Multipart {
	s := memstore.New()
	for _, open := range uploads {
		u := &memstore.Upload{Key: "k", Began: planned.Add(open.after), Parts: map[int]memstore.Part{}}
		for i := range open.parts {
			u.Parts[i+1] = memstore.Part{}
		}
		s.Uploads[open.id] = u
	}
	return memstore.Multipart{Store: s}
}

func TestAbortOfPlannedUpload(t *testing.T) {
	orphan := []openUpload{{id: "orphan"}}
	failed := memstore.Error("request", "k", store.Permanent, "injected")
	gone := memstore.Error("request", "k", store.NotFound, "injected")
	denied := store.Block(&store.Error{Class: store.Auth, Err: errors.New("denied")}, "policy", "allow it")
	unsupported := &store.Error{Class: store.Permanent, Status: 501, Code: "NotImplemented", Err: errors.New("injected")}
	for name, row := range map[string]struct {
		open     []openUpload
		fault    memstore.Fault
		wantLeft int
		wantErr  error
	}{
		"orphan":                 {open: orphan, wantLeft: 0},
		"known":                  {open: []openUpload{{id: "known"}}, wantLeft: 1},
		"older than the plan":    {open: []openUpload{{id: "other", after: -time.Hour}}, wantLeft: 1},
		"has a part":             {open: []openUpload{{id: "other", parts: 1}}, wantLeft: 1},
		"two candidates":         {open: []openUpload{{id: "orphan"}, {id: "other"}}, wantLeft: 2},
		"listing is denied":      {orphan, memstore.Fault{Op: "uploads", Err: denied}, 1, nil},
		"listing is unsupported": {orphan, memstore.Fault{Op: "uploads", Err: unsupported}, 1, nil},
		"listing fails":          {orphan, memstore.Fault{Op: "uploads", Err: failed}, 1, failed},
		"has just ended":         {orphan, memstore.Fault{Op: "parts", Err: gone}, 1, nil},
		"its parts are unknown":  {orphan, memstore.Fault{Op: "parts", Err: failed}, 1, failed},
	} {
		to := storeWith(row.open...)
		to.Fail(row.fault)
		err := Abort(t.Context(), to, Upload{Key: "k", Known: []string{"known"}, Planned: planned.Add(time.Millisecond)})
		if !errors.Is(err, row.wantErr) || len(to.Uploads) != row.wantLeft {
			t.Errorf("%s: Abort() = %v and left %d uploads, want %v and %d", name, err, len(to.Uploads), row.wantErr, row.wantLeft)
		}
	}
}

func TestAbortOfCreatedUploadLeavesOthers(t *testing.T) {
	to := storeWith(openUpload{id: "own", parts: 1}, openUpload{id: "other"})
	err := Abort(t.Context(), to, Upload{Key: "k", ID: "own", Planned: planned})
	if err != nil || len(to.Uploads) != 1 || to.Uploads["other"] == nil {
		t.Errorf("Abort() = %v and left %v, want only the other upload", err, to.Uploads)
	}
}
