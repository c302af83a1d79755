package transfer

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// dirsAtDestination adds empty directories to the destination.
func dirsAtDestination(keys ...string) extraStep {
	return func(s *extraScene) {
		for _, key := range keys {
			s.dst.Set(key, nil, func(o *store.Object) { o.Kind, o.ModTime, o.Written = store.KindDir, s.old, s.old })
		}
	}
}

// A blocked key does not keep a pass from deleting, so any other failure must keep its class.
func TestWhichFailuresAreBlocked(t *testing.T) {
	type x = *extraScene
	const permanent = string(store.Permanent)
	unreadable := func(s x) { s.dst.Objects["d/"].Err = fs.ErrPermission }
	for name, c := range map[string]struct {
		key, class string // of the copy that failed
		change     extraStep
		want, note string
	}{
		"a stale directory":      {"d", permanent, nil, classBlocked, ""},
		"a stale file":           {"d/k/new", permanent, func(s x) { s.dst.Remove("d/") }, classBlocked, ""},
		"no obstacle":            {"new", permanent, nil, permanent, ""},
		"a directory's own key":  {"d/", permanent, dirsAtDestination("d//"), permanent, ""},
		"another error":          {"d", string(store.Auth), nil, string(store.Auth), ""},
		"deletion is off":        {"d", permanent, x.neverDeletes, permanent, ""},
		"the lookup fails":       {"d", permanent, func(s x) { s.dst.Fail(memstore.Fault{Op: "stat", Err: errInScene}) }, permanent, ""},
		"the listing fails":      {"d", permanent, func(s x) { s.dst.Fail(memstore.Fault{Op: "list", Err: errInScene}) }, permanent, ""},
		"an excluded file":       {"d/k/new", permanent, x.excludesIt, permanent, "excluded"},
		"an excluded file below": {"d", permanent, inOrder(x.excludesIt, dirsAtDestination("d/z/")), permanent, "excluded"},
		"an excluded directory":  {"d", permanent, func(s x) { s.job.Filter.Exclude = []string{"d"} }, permanent, `"d/" will not`},
		"an unreadable one":      {"d", permanent, unreadable, permanent, "cannot be read"},
		"the trash":              {"d", permanent, func(s x) { s.job.Filter.Reserved = []string{"d/"} }, permanent, `"d/" will not`},
		"a mount point":          {"d", permanent, wary{doubt: "mounted"}.asDestination, permanent, `"d/" will not`},
		"the source has it":      {"d", permanent, func(s x) { s.put(s.src, "d/") }, permanent, "exists at the source"},
		"another job's": {
			"d", permanent, func(s x) { s.job.Deletes.Others = func(string) string { return "another job's" } }, permanent, `"d/" will not`,
		},
		"no other job's": {"d", permanent, func(s x) { s.job.Deletes.Others = func(string) string { return "" } }, classBlocked, ""},
	} {
		_, run := newExtraScene(t, dirsAtDestination("d/"), c.change)
		done := &keyResult{Class: c.class, Record: record.Record{Class: c.class}}
		err := run.classifyBlocked(t.Context(), c.key, done)
		if got := done.Record.Reason; err != nil || done.Class != c.want || !strings.Contains(got, c.note) || (got == "") != (c.note == "") {
			t.Errorf("%s: classifyBlocked() = %v with the class %q and %q, want %q and %q", name, err, done.Class, got, c.want, c.note)
		}
	}
}

func TestWhichBlockingDirectoriesAreRemoved(t *testing.T) {
	type x = *extraScene
	link := func(s x) { s.src.Set("e", nil, func(o *store.Object) { o.Kind = store.KindSymlink }) }
	fails := func(op string) extraStep { return func(s x) { s.dst.Fail(memstore.Fault{Op: op, Err: errInScene}) } }
	for name, c := range map[string]struct {
		key     string
		change  extraStep
		deletes int // the number of requests
	}{
		"only directories":       {"e", nil, 3},
		"a neighbor has a file":  {"e", func(s x) { s.put(s.dst, "e0") }, 3},
		"a file":                 {"e", func(s x) { s.put(s.dst, "e/b/file") }, 0},
		"a plan":                 {"e", x.onlyPlans, 0},
		"deletion is off":        {"e", x.neverDeletes, 0},
		"the key is a folder":    {"e/", dirsAtDestination("e//"), 0},
		"one is excluded":        {"e", func(s x) { s.job.Filter.Exclude = []string{"a"} }, 0},
		"the source has one":     {"e", func(s x) { s.put(s.src, "e/a/") }, 0},
		"the source is unknown":  {"e", func(s x) { s.src.Fail(memstore.Fault{Op: "stat", Key: "e/b/", Err: errInScene}) }, 0},
		"the disk cannot check":  {"e", func(s x) { s.job.Destination = doubtFails{s.dst} }, 0},
		"behind a source's link": {"e", inOrder(x.diskSource, link, func(s x) { s.job.Deletes.Others = func(string) string { return "" } }), 0},
		"the listing fails":      {"e", fails("list"), 0},
		"a deletion fails":       {"e", fails("delete"), 1},
	} {
		s, run := newExtraScene(t, dirsAtDestination("e/", "e/a/", "e/b/"), c.change)
		err := run.removeEmptyDirectories(t.Context(), c.key)
		if got := s.dst.Count("delete"); err != nil || got != c.deletes {
			t.Errorf("%s: removeEmptyDirectories() = %v after %d deletions, want nil after %d", name, err, got, c.deletes)
		}
	}
}

func TestObstaclesAreLeftAloneWithoutTheLease(t *testing.T) {
	s, run := newExtraScene(t, dirsAtDestination("e/"), (*extraScene).fenced)
	if err := run.removeEmptyDirectories(t.Context(), "e"); !errors.Is(err, ErrFenced) || s.dst.Count("delete") > 0 {
		t.Errorf("removeEmptyDirectories() = %v after %d deletions, want ErrFenced after none", err, s.dst.Count("delete"))
	}
	s.dst.Fail(memstore.Fault{Op: "stat", Err: ErrFenced})
	if err := run.classifyBlocked(t.Context(), "e", &keyResult{Class: string(store.Permanent)}); !errors.Is(err, ErrFenced) {
		t.Errorf("classifyBlocked() = %v, want ErrFenced", err)
	}
}
