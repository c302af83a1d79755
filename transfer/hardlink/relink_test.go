//go:build unix

package hardlink

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestMayMerge(t *testing.T) {
	best, later := store.FileStatus{Size: 4}, time.Unix(1, 0)
	for name, c := range map[string]struct {
		other           store.FileStatus
		keepTimes, want bool
	}{
		"equal":                 {best, true, true},
		"another size":          {store.FileStatus{Size: 5}, false, false},
		"a symbolic link":       {store.FileStatus{Size: 4, Mode: fs.ModeSymlink}, false, false},
		"other permissions":     {store.FileStatus{Size: 4, Mode: 0o600}, true, true},
		"another time":          {store.FileStatus{Size: 4, ModTime: later}, false, true},
		"another time, updated": {store.FileStatus{Size: 4, ModTime: later}, true, false},
	} {
		if got := mayMerge(best, c.other, c.keepTimes); got != c.want {
			t.Errorf("%s: mayMerge() = %t, want %t", name, got, c.want)
		}
	}
}

func TestAComparisonHoldsOnlyForItsFiles(t *testing.T) {
	a, b, other := store.FileStatus{Size: 1}, store.FileStatus{Size: 2}, store.FileStatus{Size: 3}
	last := comparison{best: a, other: b}
	if got := [...]bool{last.isOf(a, b), last.isOf(other, b), last.isOf(a, other)}; got != [...]bool{true, false, false} {
		t.Errorf("isOf() = %v for the same files and for two other pairs, want true, false, false", got)
	}
}

func TestSameBytes(t *testing.T) {
	errRead := errors.New("read error")
	text, broken := strings.NewReader, iotest.ErrReader(errRead)
	for name, c := range map[string]struct {
		x, y io.Reader
		want bool
		err  error
	}{
		"equal":                 {text("abcde"), text("abcde"), true, nil},
		"whole buffers":         {text("abcd"), text("abcd"), true, nil},
		"the last byte differs": {text("abcde"), text("abcdE"), false, nil},
		"longer":                {text("abcd"), text("abcde"), false, nil},
		"the first fails":       {broken, text(""), false, errRead},
		"the second fails":      {text(""), broken, false, errRead},
	} {
		if got, err := sameBytes(c.x, c.y, 2); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: sameBytes() = %t, %v, want %t, %v", name, got, err, c.want, c.err)
		}
	}
}

// attributed is a destination whose files have the given extended attributes.
type attributed struct {
	Destination
	store.XattrStore
	differs string // the key whose attributes differ from those of the others
}

func (d attributed) Xattrs(key string) (store.Xattrs, store.Object, error) {
	if key == d.differs {
		return store.Xattrs{"user.a": "1"}, store.Object{}, nil
	}
	return nil, store.Object{}, nil
}

func TestCheckAttributes(t *testing.T) {
	for name, c := range map[string]struct {
		other   store.FileStatus
		differs string
		want    store.Class
	}{
		"equal":               {store.FileStatus{}, "", ""},
		"permissions":         {store.FileStatus{Mode: 0o600}, "", store.Permanent},
		"owner":               {store.FileStatus{Owner: store.Owner{UID: 1}}, "", store.Permanent},
		"time":                {store.FileStatus{ModTime: time.Unix(1, 0)}, "", store.Permanent},
		"extended attributes": {store.FileStatus{}, "b", store.Permanent},
	} {
		r := &Relinker{Destination: attributed{differs: c.differs}}
		if err := r.checkAttributes("a", "b", store.FileStatus{}, c.other); store.ClassOf(err) != c.want {
			t.Errorf("%s: checkAttributes() = %v, want the class %q", name, err, c.want)
		}
	}
}

// relinkScene has separate, equal copies of a source file with the names a and b.
type relinkScene struct {
	*tree
	Relinker
	detach bool
}

func (s *relinkScene) path(key string) string { return filepath.Join(s.dir, key) }

func (s *relinkScene) symlinks(a, b string) {
	check(s.t, os.Remove(s.path("a")), os.Remove(s.path("b")), os.Symlink(a, s.path("a")), os.Symlink(b, s.path("b")))
}

// shareCopy makes both names links to the copy of another source file.
func (s *relinkScene) shareCopy() {
	check(s.t, os.Remove(s.path("b")), os.Link(s.path("a"), s.path("b")), os.Link(s.path("a"), s.path("other")))
	s.detach = true
}

// whileReading calls f during the comparison of the copies.
func (s *relinkScene) whileReading(f func()) {
	s.Progress = func(n int) error {
		if n > 0 {
			f()
		}
		return nil
	}
}

func TestWhichCopiesAreMerged(t *testing.T) {
	type x = *relinkScene
	chmod := func(s x) { check(s.t, os.Chmod(s.path("b"), 0o640)) }
	for name, c := range map[string]struct {
		change func(x)
		want   store.Class // "" if the names must be linked
	}{
		"equal":                {func(x) {}, ""},
		"other content":        {func(s x) { s.write("TEXT", "b") }, store.Permanent},
		"another mode":         {chmod, ""},
		"a mode that is kept":  {func(s x) { chmod(s); s.KeepAttributes = true }, store.Permanent},
		"a time that is kept":  {func(s x) { s.KeepTimes = os.Chtimes(s.path("b"), time.Time{}, time.Unix(1, 0)) == nil }, store.Permanent},
		"equal links":          {func(s x) { s.symlinks("x", "x") }, ""},
		"links to other files": {func(s x) { s.symlinks("x", "y") }, store.Permanent},
		"a shared copy":        {x.shareCopy, ""},
		"a shared link":        {func(s x) { s.symlinks("x", "x"); s.shareCopy() }, ""},
		"rewritten meanwhile": {func(s x) {
			s.whileReading(func() { check(s.t, os.Chtimes(s.path("b"), time.Time{}, time.Now())) })
		}, store.Precondition},
	} {
		t.Run(name, func(t *testing.T) {
			s := &relinkScene{tree: newTree(t, store.RoleDestination)}
			s.Relinker = Relinker{
				Destination: s.tree.Destination, Progress: func(int) error { return nil },
				Attempt: func(_ string, work func() error) error { return work() },
			}
			s.write("text", "a")
			s.write("text", "b")
			c.change(s)
			before := s.status("a")
			err := s.Relink(t.Context(), s.group())
			a, b := s.status("a"), s.status("b")
			if store.ClassOf(err) != c.want || (a.ID == b.ID) != (c.want == "") {
				t.Errorf("Relink() = %v, and the names are linked: %t, want the class %q", err, a.ID == b.ID, c.want)
			}
			if (a.ID != before.ID) != s.detach || a.Mode.Type() != before.Mode.Type() {
				t.Errorf("Relink() turns a from %+v into %+v, want a new file of that type: %t", before, a, s.detach)
			}
		})
	}
}

func (s *relinkScene) group() *Group {
	return &Group{names: []name{{key: "a", copy: s.status("a").ID}, {key: "b", copy: s.status("b").ID}}, detach: s.detach}
}

// privileged is a destination that can give files away. It records the options of the latest Put.
type privileged struct {
	attributed
	store.OwnerKeeper
	root bool
	opts store.PutOptions
	err  error
}

func (d *privileged) GivesAway() bool { return d.root }

func (d *privileged) Put(_ context.Context, _ string, _ store.Body, opts store.PutOptions) (store.Object, error) {
	d.opts = opts
	return store.Object{}, d.err
}

func TestASeparatedNameKeepsItsAttributes(t *testing.T) {
	dst := newTree(t, store.RoleDestination)
	dst.write("text", "a")
	ofCopy, ofSource := dst.status("a").Owner, store.Owner{UID: 12345}
	for name, c := range map[string]struct {
		root, sourceOwner bool
		want              *store.Owner
	}{
		"an ordinary user": {false, true, nil},
		"root":             {true, false, &ofCopy},
		"preserve.owner":   {true, true, &ofSource},
	} {
		to := &privileged{attributed: attributed{Destination: dst.Destination, differs: "a"}, root: c.root}
		r := &Relinker{Destination: to, SourceOwner: c.sourceOwner}
		check(t, r.duplicate(t.Context(), "a", ofSource))
		if got := to.opts; !reflect.DeepEqual(got.Owner, c.want) || got.Xattrs == nil || len(got.Xattrs.Want) != 1 {
			t.Errorf("%s: duplicate() writes with %+v, want the owner %v and one extended attribute", name, got, c.want)
		}
	}
}

func TestNothingIsLinkedToTheCopyOfAnotherFile(t *testing.T) {
	s := &relinkScene{tree: newTree(t, store.RoleDestination), detach: true}
	s.write("text", "a", "other")
	s.write("text", "b")
	s.Relinker = Relinker{
		Destination: &privileged{attributed: attributed{Destination: s.tree.Destination}, err: fs.ErrPermission},
		Progress:    func(int) error { return nil },
		Attempt:     func(_ string, work func() error) error { work(); return nil },
	}
	check(t, s.Relink(t.Context(), s.group()))
	if s.status("b").ID == s.status("other").ID {
		t.Error("Relink() has linked b to a copy that it could not separate, want a file of its own")
	}
}
