//go:build unix

package job

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// linkedTree is a temporary directory with symbolic links.
type linkedTree string

// newLinkedTree creates links that are given as "NAME TARGET", and the directories that they lead to.
func newLinkedTree(t *testing.T, links ...string) linkedTree {
	root := store.ResolvePath(t.TempDir())
	for _, link := range links {
		name, target, _ := strings.Cut(link, " ")
		name = filepath.Join(root, name)
		for _, dir := range []string{filepath.Dir(name), filepath.Join(filepath.Dir(name), target)} {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.Symlink(target, name); err != nil {
			t.Fatal(err)
		}
	}
	return linkedTree(root + "/")
}

// record returns the record of a move to a path. named is "" or the path that the move named.
func (root linkedTree) record(path, named string) *fsm.Destination {
	w := fsm.Writer{Moves: true}
	if named != "" {
		w.Named = []byte(string(root) + named)
	}
	return &fsm.Destination{At: fsm.Location{Server: "file", Path: []byte(string(root) + path)}, Writers: []fsm.Writer{w}}
}

// movesFor returns the moves that a job with the given destination finds, as "FROM TO".
func (root linkedTree) movesFor(ctx context.Context, destination string, records ...*fsm.Destination) (found []string) {
	at := store.Location{Scheme: "file", Path: string(root) + destination}
	ends := &fsm.Ends{Destination: locate(Providers(), at, nil, nil)}
	ends.Named = namedPath(at, &ends.Destination)
	(&Env{}).FindMoves(ctx, records, &fsm.Job{}, ends)
	for _, m := range ends.Moved {
		found = append(found, strings.ReplaceAll(fmt.Sprintf("%s %s", m.From, m.To), string(root), ""))
	}
	return found
}

func TestFindMoves(t *testing.T) {
	for name, c := range map[string]struct {
		links              []string
		record, named, job string
		want               string // "" if there is no move
	}{
		"no link":                  {nil, "a/", "", "a/", ""},
		"the directory":            {[]string{"a big"}, "a/", "", "a/", "a/ big/"},
		"by its new path":          {[]string{"a big"}, "a/", "", "big/", "a/ big/"},
		"a job above the new path": {[]string{"a big/a"}, "a/", "", "big/", "a/ big/a/"},
		"a job elsewhere":          {[]string{"a big"}, "a/", "", "b/", ""},
		"a parent":                 {[]string{"a big"}, "a/b/", "", "big/b/", "a/b/ big/b/"},
		"a subdirectory":           {[]string{"a/b ../big"}, "a/", "", "a/b/", "a/b/ big/"},
		"the same, behind a link":  {[]string{"x a", "a/b ../big"}, "a/", "", "x/b/", "a/b/ big/"},
		"a single file":            {[]string{"a big"}, "a/file", "", "big/", "a/ big/"},
		"a repointed link":         {[]string{"a two"}, "one/", "a/", "two/", "one/ two/"},
		"a link as before":         {[]string{"a one"}, "one/", "a/", "a/", ""},
		"a link that is replaced":  {nil, "one/a/", "a/", "a/", "one/a/ a/"},
	} {
		root := newLinkedTree(t, c.links...)
		got := root.movesFor(t.Context(), c.job, root.record(c.record, c.named))
		if !slices.Equal(got, slices.DeleteFunc([]string{c.want}, func(s string) bool { return s == "" })) {
			t.Errorf("%s: FindMoves() found %q, want %q", name, got, c.want)
		}
	}
}

func TestFindMovesOfManyDatedDirectories(t *testing.T) {
	root := newLinkedTree(t, "a big/a")
	var records []*fsm.Destination
	for i := range fsm.MaxMoves + 1 {
		records = append(records, root.record(fmt.Sprint("a/", i, "/"), ""))
	}
	if got := root.movesFor(t.Context(), "big/", records...); !slices.Equal(got, []string{"a/ big/a/"}) {
		t.Errorf("FindMoves() found %d moves, want only that of their parent", len(got))
	}
}

func TestResolveAllSkipsAMountThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := make(chan struct{})
		defer close(hang)
		got := resolveAll(t.Context(), []string{"/hangs/", "/a/"}, func(dir string) string {
			if dir == "/hangs/" {
				<-hang
			}
			return dir
		})
		if len(got) != 1 || got["/a/"] != "/a/" {
			t.Errorf("resolveAll() = %v, want only /a/", got)
		}
	})
}

func TestFindMovesOnlyOfProtectedDirectories(t *testing.T) {
	root := newLinkedTree(t, "a big")
	for protected, want := range []int{0, 1} {
		d := root.record("a/", "")
		d.Writers = []fsm.Writer{{Protected: int64(protected)}}
		if got := root.movesFor(t.Context(), "big/", d); len(got) != want {
			t.Errorf("FindMoves() found %q for an entry with Protected = %d, want %d moves", got, protected, want)
		}
	}
}
