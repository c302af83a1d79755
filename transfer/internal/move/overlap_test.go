package move

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func sameTime(s *scene)   { s.dst.ModTime, s.record.StoredAt = s.src.ModTime, s.src.ModTime }
func sameFile(s *scene)   { s.to.status.ID = s.from.status.ID }
func sameDevice(s *scene) { s.to.status.ID.Device = s.from.status.ID.Device }

func TestMayBeSame(t *testing.T) {
	recorded := &store.Metadata{User: map[string]string{store.MTimeKey: fmt.Sprint(modified.Unix())}}
	a := &store.Object{Size: 1, ModTime: modified}
	for name, c := range map[string]struct {
		b    store.Object
		want bool
	}{
		"the same size and time": {*a, true},
		"another size":           {store.Object{Size: 2, ModTime: modified}, false},
		"another time":           {store.Object{Size: 1, ModTime: copiedAt}, false},
		"the time in metadata":   {store.Object{Size: 1, ModTime: copiedAt, Meta: recorded}, true},
		"a link":                 {store.Object{Kind: store.KindSymlink}, true},
	} {
		if got, reversed := mayBeSame(a, &c.b), mayBeSame(&c.b, a); got != c.want || reversed != c.want {
			t.Errorf("%s: mayBeSame() = %t, and %t in reverse; want %t", name, got, reversed, c.want)
		}
	}
}

func TestCopyMustBeAnotherObject(t *testing.T) {
	same, disks := errSameObject.text, all(fromDisk, toDisk)
	created := func(s *scene) { s.record.Created = true }
	checkMoves(t, all(skipped, sameTime, fact("shared")), []moveCase{
		{"the probe appears", ordinary, same, ""},
		{"the times differ", func(s *scene) { s.dst.ModTime = copiedAt }, moved, "probe=0"},
		{"created", created, moved, "probe=0"},
		{"created, but the source is newer", all(created, func(s *scene) { s.record.ModTime = time.Time{} }), same, ""},
		{"one bucket by name", fact("visible"), moved, "probe=0"},
		{"nested directories", all(disks, fact("visible")), same, ""},
		{"one inode", all(disks, sameFile), errSameFile.text, ""},
		{"two inodes", all(disks, sameDevice), moved, "probe=0"},
		{"no inodes", all(disks, func(s *scene) { s.from.status.ID = store.FileID{} }, sameFile), same, ""},
		{"no status of the file", all(disks, sameDevice, failing("src.status", errPermanent)), same, ""},
		{"no status of the copy", all(disks, sameDevice, failing("dst.status", errPermanent)), same, ""},
	})
	vanishes := before("dst.stat", copyGone)
	checkMoves(t, all(skipped, sameTime), []moveCase{
		{"the probe fails", failing("probe", errPermanent), "injected", ""},
		{"an earlier key has overlapped", func(s *scene) { s.Marker.overlap.Store(errSameObject) }, same, "probe=0"},
		{"a file needs no probe", all(fromDisk, fact("no probes")), moved, "probe=0"},
		{"the copy vanishes with the file", all(fromDisk, fact("no probes"), vanishes), errSameFile.text, ""},
		{"the copy vanishes after a probe", all(fromDisk, vanishes), errNoCopy.text, ""},
	})
}

func TestObjectsAreToldApartWithoutAProbe(t *testing.T) {
	doubt := errMayOverlap.text
	later := func(d time.Duration) step { return func(s *scene) { s.dst.ModTime = modified.Add(d) } }
	sourceVersions := func(s *scene) { s.src.Features = store.FeatureVersions }
	copyVersions := func(s *scene) { s.dst.Features = store.FeatureVersions }
	wholeSeconds := later(-5 * time.Millisecond)
	oneBucket := func(s *scene) { s.Options.To = "a/other" }
	checkMoves(t, all(skipped, sameTime, fact("no probes")), []moveCase{
		{"alike", ordinary, doubt, "probe=0"},
		{"another second", later(time.Second), doubt, ""},
		{"another second, with versions", all(later(time.Second), copyVersions), moved, ""},
		{"another second, of a folder", all(later(time.Second), folder), moved, ""},
		{"told apart, and then deleted", all(copyVersions, before("dst.stat", copyGone)), errNoCopy.text, ""},
		{"only one has versions", copyVersions, moved, ""},
		{"another millisecond", later(time.Millisecond), moved, ""},
		{"the copy has no fraction", wholeSeconds, doubt, ""},
		{"the source is not listed", all(later(time.Millisecond), failing("src.list", errPermanent)), doubt, ""},
		{"another key is listed", before("dst.list", all(later(time.Millisecond), func(s *scene) { s.dst.Key = "z" })), doubt, ""},
	})
	checkMoves(t, all(overwritten, sameTime, fact("no probes")), []moveCase{
		{"written to another path", oneBucket, moved, ""},
		{"written to the same path", samePaths, doubt, ""},
		{"written in another second", all(samePaths, later(time.Second)), moved, ""},
		{"written, and so was the source", func(s *scene) { s.record.ModTime = time.Time{} }, doubt, ""},
		{"one object within a bucket", all(single, oneBucket), doubt, ""},
		{"one object to another bucket", single, moved, ""},
		{"both have versions", all(sourceVersions, copyVersions), doubt, ""},
		{"both have versions, without a fraction", all(sourceVersions, copyVersions, wholeSeconds), moved, ""},
	})
}

func TestOverlapStopsTheRestOfAPass(t *testing.T) {
	for name, c := range map[string]struct {
		change step
		want   *refusal
	}{
		"proven":                      {fact("shared"), errSameObject},
		"suspected":                   {fact("no probes"), nil},
		"suspected, with equal paths": {all(fact("no probes"), samePaths), errMayOverlap},
		"between passes":              {all(fact("shared"), follower), nil},
	} {
		s := newScene(skipped, sameTime, c.change)
		if _, err := s.handle(t.Context()); err != nil || s.Marker.overlap.Load() != c.want {
			t.Errorf("%s: Handle() = %v and stored %v, want %v", name, err, s.Marker.overlap.Load(), c.want)
		}
	}
}

func TestCheckReplace(t *testing.T) {
	link := &store.Metadata{User: map[string]string{store.KindKey: store.KindValueSymlink}}
	disks := all(fromDisk, toDisk, sameTime)
	for name, c := range map[string]struct {
		change  step
		refused bool
	}{
		"another object":            {ordinary, false},
		"with a link":               {all(fact("visible"), func(s *scene) { s.src.Kind = store.KindSymlink }), true},
		"with a stored link":        {func(s *scene) { s.src.Meta = link }, true},
		"a link with a link":        {all(links, fact("visible")), false},
		"a stored link with a link": {func(s *scene) { s.src.Meta, s.dst.Meta = link, link }, false},
		"the source itself":         {sameTime, true},
		"a source further down":     {all(sameTime, func(s *scene) { s.src.Key = "k" }), true},
		"a visible overlap":         {all(sameTime, fact("visible")), false},
		"no twin of a link":         {all(links, sourceGone), false},
		"an unknown twin":           {failing("src.stat", errTransient), true},
		"one inode":                 {all(disks, sameFile), true},
		"two inodes":                {all(disks, sameDevice), false},
	} {
		s := newScene(fact("shared"), c.change)
		if err := CheckReplace(t.Context(), s, s.src, s.dst); (err != nil) != c.refused {
			t.Errorf("%s: CheckReplace() = %v, want an error: %t", name, err, c.refused)
		}
	}
}

// intoSource gives the destination the name of a directory of the source.
func intoSource(s *scene) { s.to.place = "b/d" }

func TestIsNested(t *testing.T) {
	inDestination := func(s *scene) { s.from.place, s.dst.Key = "a/in", "in/"+testKey }
	for name, c := range map[string]struct {
		change step
		want   bool
	}{
		"apart":                      {func(s *scene) { s.from.place, s.to.place = "a/in", "b/c" }, false},
		"the destination is inside":  {intoSource, true},
		"inside a directory":         {all(fromDisk, sourceGone, intoSource, func(s *scene) { s.from.place = "." }), true},
		"an unordered source":        {all(intoSource, func(s *scene) { s.from.able.ListsByKeys = false }), false},
		"the source is inside":       {inDestination, true},
		"one object":                 {all(inDestination, single), false},
		"the keys are already apart": {all(inDestination, fact("visible")), false},
	} {
		s := newScene(fact("shared"), c.change)
		if got, err := s.isNested(t.Context(), s, testKey); got != c.want || err != nil {
			t.Errorf("%s: isNested() = %t, %v; want %t", name, got, err, c.want)
		}
	}
	broken := failing("probe", errPermanent)
	for i, change := range []step{all(intoSource, broken), all(inDestination, broken), all(inDestination, failing("dst.stat", context.Canceled))} {
		s := newScene(change)
		if _, err := s.isNested(t.Context(), s, testKey); err == nil {
			t.Errorf("failure %d: isNested() returned no error", i)
		}
	}
}
