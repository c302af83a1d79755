package move

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func listedAgo(age time.Duration) step {
	return func(s *scene) { s.nominee.listed, s.nominee.listedAt = new(*s.dst), s.now.Add(-age) }
}

// Among this many objects, the task confirms the copies with a listing instead of a Stat for each.
func TestReplacedCopyInAListingKeepsItsSource(t *testing.T) {
	const objects, replaced = 50, "k25"
	s := newScene(sourceGone, copyGone, fact("differs"))
	var nominees []*Nominee
	for i := range objects {
		named(fmt.Sprintf("k%02d", i))(s)
		dst := *s.dst
		if dst.Key == replaced {
			dst.ETag = "other"
		}
		s.from.add(new(*s.src))
		s.to.add(&dst)
		nominees = append(nominees, &Nominee{Record: new(*s.record)})
	}
	task := s.newTask(t)
	for i, n := range nominees {
		if err := task.Prepare(t.Context(), n, objects-1-i); err != nil {
			t.Fatal(err)
		}
		s.nominee = n
		if _, err := s.handle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.from.objects) != 1 || s.from.get(replaced) == nil {
		t.Errorf("the source has %d objects, want only %s", len(s.from.objects), replaced)
	}
	s.wantCalls(t, "dst.list=1 dst.stat=1")
}

func TestCopyIsConfirmedBeforeTheDeletion(t *testing.T) {
	for _, source := range []step{ordinary, fromDisk} {
		checkMoves(t, source, []moveCase{
			{"a recent listing", listedAgo(10 * time.Second), moved, "dst.stat=0"},
			{"an old listing", all(listedAgo(11*time.Second), copyGone), errNoCopy.text, ""},
			{"the listing lacks it", all(copyGone, func(s *scene) { s.nominee.listedAt = s.now }), errNoCopy.text, ""},
			{"a listing before the proof", all(skipped, listedAgo(0), before("compare", copyGone)), errNoCopy.text, ""},
			{"replaced after the proof", all(skipped, before("dst.stat", copyReplaced)), errDiffers.text, ""},
			{"Stat fails", failing("dst.stat", errPermanent), "injected", "dst.stat=1"},
			{"Stat fails once", failing("dst.stat#1", errTransient), moved, "dst.stat=2"},
			{"Stat is canceled", failing("dst.stat", context.Canceled), aborted, ""},
			{"Stat is denied", failing("dst.stat", errDenied), "injected", ""},
			{"handed off", all(handoff, copyGone), moved, "dst.stat=0"},
			{"handed off after the proof", all(handoff, overwritten, before("dst.stat", copyGone)), moved, ""},
			{"handed off to a drop box", all(handoff, overwritten, failing("dst.stat", errDenied)), moved, ""},
			{"handed off, but Stat fails", all(handoff, overwritten, failing("dst.stat", errPermanent)), "injected", ""},
			{"the lease is lost", all(listedAgo(0), fact("fenced")), aborted, "src.setAside=0 details=0"},
			{"the lease is lost meanwhile", before("dst.stat", fact("fenced")), aborted, ""},
			{"forbidden meanwhile", all(skipped, before("compare", forbidden)), "forbidden", ""},
			{"the deletion fails", failing("src.delete", errPermanent), "not deleted", ""},
		})
	}
	checkMoves(t, fromDisk, []moveCase{
		{"fenced during the search for a marker", failing("src.stat", &store.Error{Class: store.Permanent, Err: limit.ErrFenced}), aborted, ""},
		{"an opposite move", oppositeMarker(0), "opposite direction", ""},
		{"an opposite move cannot be ruled out", failing("src.stat", errTransient), errCopyChanged.text, ""},
		{"the destination is blamed", failing("dst.stat", errPermanent), "destination: ", ""},
		{"a missing copy is not retried", copyGone, errNoCopy.text, "src.setAside=1"},
	})
}

func TestSourceIsConfirmedBeforeTheDeletion(t *testing.T) {
	changed := errSourceChanged.text
	checkMoves(t, skipped, []moveCase{
		{"unchanged", ordinary, moved, "src.ifMatch:source=1 tags=0"},
		{"no ETag", func(s *scene) { s.src.ETag = "" }, moved, "src.ifMatch:=0"},
		{"no conditional deletion", func(s *scene) { s.source = struct{ store.Destination }{s.from} }, moved, ""},
		{"with tags", func(s *scene) { s.src.Features = store.FeatureTags }, moved, "tags=2"},
		{"the condition fails", failing("src.delete", errorOf(store.Precondition)), changed, ""},
		{"the tags are unreadable", failing("details#2", errPermanent), "injected", ""},
		{"Stat fails", failing("src.stat", errPermanent), "injected", ""},
		{"the lease is lost", before("src.stat", fact("fenced")), aborted, ""},
	})
	for name, change := range map[string]step{
		"kind": links, "metadata": retyped, "tags": tagged,
		"size":     func(s *scene) { s.src.Size++ },
		"ETag":     func(s *scene) { s.src.ETag = "new" },
		"target":   func(s *scene) { s.src.Target = "new" },
		"mtime":    func(s *scene) { s.src.ModTime = s.now },
		"ctime":    func(s *scene) { s.src.Written = s.now },
		"identity": func(s *scene) { s.src.Identity++ },
		"lock":     func(s *scene) { s.src.Features = store.FeatureLegalHold },
	} {
		checkMoves(t, skipped, []moveCase{{"new " + name, before("details#2", change), changed, ""}})
	}
}

func toRename(s *scene) {
	all(fromDisk, toDisk, copyGone, overwritten)(s)
	s.record.How, s.record.Fingerprint = HowRenamed, ""
}

func TestRename(t *testing.T) {
	const renamed, copied = "dst.rename=1 copy=0 dst.flush=1", "dst.rename=0 copy=1 compare=1"
	touched := func(s *scene) { s.src.Written = s.now }
	linked := func(s *scene) { s.from.status.Links = 2 }
	checkMoves(t, toRename, []moveCase{
		{"untouched", ordinary, moved, renamed},
		{"touched", touched, moved, copied},
		{"another name was moved", all(touched, linked), moved, renamed},
		{"another file with two names", all(touched, linked, func(s *scene) { s.from.status.ID.Inode = 9 }), moved, copied},
		{"no status", failing("src.status", errPermanent), moved, copied},
		{"the destination cannot rename", func(s *scene) { s.destination = s.to }, moved, copied},
		{"changed", func(s *scene) { s.src.Size++ }, errSourceChanged.text, "copy=0"},
		{"the key is taken", all(copyReplaced, func(s *scene) { s.to.add(s.dst) }), errDiffers.text, "dst.rename=0"},
		{"gone", sourceGone, errBothGone.text, ""},
		{"the rename fails", failing("dst.rename", errPermanent), moved, "copy=1 compare=1"},
		{"the rename meets a change", failing("dst.rename", errMissing), "has no copy", "copy=0"},
		{"the copy fails", all(touched, failing("copy", errPermanent)), "has no copy", ""},
		{"taken before the flush", failing("dst.sync", errMissing), moved, "src.find=1"},
		{"the lease is lost", fact("fenced"), aborted, "copy=0"},
	})
	if got := outcomeOf(newScene(toRename, failing("dst.flush", errPermanent)).handle(t.Context())); got == moved {
		t.Errorf("Handle() = %s although the flush failed, want a reason", got)
	}
	s := newScene(toRename)
	if m := (mover{Rules: s.Rules, copied: s.record}); m.mayRename(s.src, &s.from.status, []string{"permissions: open"}) {
		t.Error("mayRename() = true for a file that would lose its privacy, want false")
	}
}
