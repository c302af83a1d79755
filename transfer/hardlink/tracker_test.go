package hardlink

import (
	"io/fs"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// statuses is a file system that only describes its files.
type statuses struct {
	store.FileSystem
	files map[string]*store.FileStatus
}

func (s statuses) Status(key string) (store.FileStatus, error) {
	if s.files[key] == nil {
		return store.FileStatus{}, fs.ErrNotExist
	}
	return *s.files[key], nil
}

// linkScene is a source file with the names a and b. A task copies a, and then asks whether to link
// b.
type linkScene struct {
	src, dst      store.FileStatus
	from, to      statuses
	wrote, listed store.Object
	second        string // the name whose turn follows
}

func newLinkScene() *linkScene {
	mtime, ctime := time.Unix(1e9, 1), time.Unix(1e9+60, 1)
	s := &linkScene{
		src:    store.FileStatus{ID: store.FileID{Inode: 1}, Links: 2, Size: 4, ModTime: mtime, Changed: mtime},
		dst:    store.FileStatus{ID: store.FileID{Inode: 2}, Links: 1, Size: 4, ModTime: mtime, Changed: ctime},
		wrote:  store.Object{Written: ctime},
		listed: store.Object{Size: 4, ModTime: mtime},
		second: "b",
	}
	s.from.files = map[string]*store.FileStatus{"a": &s.src, "b": &s.src}
	s.to.files = map[string]*store.FileStatus{"a": &s.dst}
	return s
}

func TestWhichCopiesMayBeLinkedTo(t *testing.T) {
	type change = func(*linkScene)
	none := func(*linkScene) {}
	touchSource := func(s *linkScene) { s.src.Changed = s.src.Changed.Add(time.Second) }
	touchCopy := func(s *linkScene) { s.dst.Changed = s.dst.Changed.Add(time.Second) }
	removeCopy := func(s *linkScene) { delete(s.to.files, "a") }
	for name, c := range map[string]struct {
		before, during, after change // relative to the copy of a
		want                  bool
	}{
		"nothing has changed":        {none, none, none, true},
		"one name":                   {func(s *linkScene) { s.src.Links = 1 }, none, none, false},
		"a symbolic link":            {func(s *linkScene) { s.src.Mode = fs.ModeSymlink }, none, none, false},
		"the source is brand new":    {func(s *linkScene) { s.src.Changed = time.Now().Truncate(time.Second) }, none, none, false},
		"source written during copy": {none, touchSource, none, false},
		"source written later":       {none, none, touchSource, false},
		"copy written at once":       {none, touchCopy, none, false},
		"copy written later":         {none, none, touchCopy, false},
		"copy removed at once":       {none, removeCopy, none, false},
		"copy removed later":         {none, none, removeCopy, false},
		"a short copy":               {none, func(s *linkScene) { s.dst.Size-- }, none, false},
		"the same name again":        {none, none, func(s *linkScene) { s.second = "a" }, false},
		"listed with another size":   {none, none, func(s *linkScene) { s.listed.Size++ }, false},
		"listed with another time":   {none, none, func(s *linkScene) { s.listed.ModTime = time.Unix(1, 0) }, false},
	} {
		s, tracker := newLinkScene(), new(Tracker)
		enter := func(key string) *Turn {
			turn, err := tracker.Enter(t.Context(), nil, s.from, s.to, key, func() {})
			if err != nil {
				t.Fatalf("%s: Enter(%q) = %v, want nil", name, key, err)
			}
			return turn
		}
		c.before(s)
		turn := enter("a")
		c.during(s)
		if turn != nil {
			turn.Remember(&s.wrote, Proof{})
		}
		turn.Leave()
		c.after(s)
		turn = enter(s.second)
		if got := turn.CanLink(&s.listed); got != c.want {
			t.Errorf("%s: CanLink() = %t, want %t", name, got, c.want)
		}
		turn.Leave()
		if len(tracker.files) != 0 {
			t.Errorf("%s: the tracker holds %d files after their last name, want 0", name, len(tracker.files))
		}
	}
}

func TestANameThatIsReplacedWhileItWaitsGetsNoTurn(t *testing.T) {
	for name, change := range map[string]func(*store.FileStatus){
		"another file": func(b *store.FileStatus) { b.ID.Inode++ },
		"one name":     func(b *store.FileStatus) { b.Links = 1 },
	} {
		s, tracker := newLinkScene(), new(Tracker)
		first, _ := tracker.Enter(t.Context(), nil, s.from, s.to, "a", func() {})
		turn, err := tracker.Enter(t.Context(), nil, s.from, s.to, "b", func() {
			change(&s.src)
			first.Leave()
		})
		if turn != nil || err != nil {
			t.Errorf("%s: Enter() = %v, %v, want nil, nil", name, turn, err)
		}
	}
}

func TestMayHideWrite(t *testing.T) {
	fine, coarse := time.Unix(1e9, 1), time.Unix(1e9, 0)
	for _, c := range []struct {
		ctime time.Time
		age   time.Duration
		want  bool
	}{
		{fine, ctimeStep - 1, true},
		{fine, ctimeStep, false},
		{fine, -time.Hour, false}, // The clock of a file server may be ahead.
		{coarse, coarseCtimeStep - 1, true},
		{coarse, coarseCtimeStep, false},
	} {
		if got := mayHideWrite(c.ctime, c.ctime.Add(c.age)); got != c.want {
			t.Errorf("mayHideWrite(%v, %v later) = %t, want %t", c.ctime, c.age, got, c.want)
		}
	}
}

func TestUntouched(t *testing.T) {
	first, later := time.Unix(1, 0), time.Unix(2, 0)
	single, linked := store.Object{Written: first}, store.Object{Written: first, Features: store.FeatureHardLink}
	for name, c := range map[string]struct {
		was, now store.Object
		want     bool
	}{
		"the same ctime":        {single, single, true},
		"a new ctime":           {single, store.Object{Written: later}, false},
		"lost its other name":   {linked, store.Object{Written: later}, true},
		"got another name":      {single, store.Object{Written: later, Features: store.FeatureHardLink}, true},
		"linked, then replaced": {linked, store.Object{Written: later, Identity: 1}, false},
	} {
		if got := Untouched(&c.was, &c.now); got != c.want {
			t.Errorf("%s: Untouched() = %t, want %t", name, got, c.want)
		}
	}
}
