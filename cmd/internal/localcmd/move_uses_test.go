//go:build integration

package localcmd_test

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/output"
)

// movePlaces is a bench with an empty directory and an empty bucket. In its command lines, they are
// called disk: and oss:.
type movePlaces struct {
	*treetest.Bench
	server   *fakeoss.Server
	bucket   *memory.Bucket
	endpoint string
}

func newMovePlaces(b *treetest.Bench) *movePlaces {
	s := fakeoss.New(fakeoss.Options{AccessKey: "key", SecretKey: "secret"})
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = "key", "secret"
	}
	b.Src = b.T.TempDir()
	return &movePlaces{b, s, s.NewBucket("bucket"), fakehttp.Start(b.T, s)}
}

// args splits a command line, in which single quotes may enclose a word, and resolves its places.
func (p *movePlaces) args(line string) (args []string) {
	for _, word := range regexp.MustCompile(`'[^']*'|\S+`).FindAllString(line, -1) {
		if name, ok := strings.CutPrefix(word, "disk:"); ok {
			word = p.Src + "/" + name
		} else if name, ok := strings.CutPrefix(word, "oss:"); ok {
			word = "oss://bucket/" + name + "?region=cn-hangzhou&endpoint=" + url.QueryEscape(p.endpoint)
		}
		args = append(args, strings.Trim(word, "'"))
	}
	return args
}

func (p *movePlaces) run(code int, line string) string {
	p.T.Helper()
	stdout, stderr := p.Run(code, append(p.args(line), atOnce)...)
	return stdout + stderr
}

// put creates an object, whose content is its place. edit may be nil.
func (p *movePlaces) put(place string, edit func(*memory.Object)) {
	p.T.Helper()
	kind, key, _ := strings.Cut(place, ":")
	if kind == "disk" {
		p.Write(key, place)
		return
	}
	o := &memory.Object{Key: key, Data: []byte(place), ETag: fmt.Sprintf("%X", md5.Sum([]byte(place))), Type: "Normal"}
	o.Modified, o.Header = time.Now().Add(-time.Hour), http.Header{}
	if edit != nil {
		edit(o)
	}
	p.must(p.bucket.Put(o, nil))
}

func (p *movePlaces) must(err error) {
	p.T.Helper()
	if err != nil {
		p.T.Fatal(err)
	}
}

// wantObjects checks the places of all objects, which are separated by spaces in want.
func (p *movePlaces) wantObjects(want string) {
	p.T.Helper()
	var got []string
	p.must(filepath.WalkDir(p.Src, func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			got = append(got, "disk:"+filepath.ToSlash(path[len(p.Src)+1:]))
		}
		return err
	}))
	objects, _ := p.bucket.List("", "", 100)
	for _, o := range objects {
		got = append(got, "oss:"+o.Key)
	}
	if !slices.Equal(got, strings.Fields(want)) {
		p.T.Errorf("the objects are %q, want %s", got, want)
	}
}

func TestMoveRenamesOneObject(t *testing.T) {
	t.Parallel()
	p := newMovePlaces(moveBench(t))
	var downloads atomic.Int64
	p.server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet && r.URL.RawQuery == "" && !strings.Contains(r.URL.Path, ".brigade-") {
			downloads.Add(1)
		}
		return false
	})
	p.put("disk:a", nil)
	p.put("disk:other", nil)
	for _, line := range []string{
		"moveto disk:a disk:b", "mv disk:b oss:in/c", "moveto oss:in/c oss:in/d", "moveto oss:in/d oss:in/D",
		"move oss:in/D oss:in/done/", "move oss:in/done/D oss:",
	} {
		p.run(exitcode.OK, line)
	}
	if n := downloads.Load(); n > 0 {
		t.Errorf("the moves within one bucket downloaded the object %d times, want 0", n)
	}
	for _, same := range []string{"moveto oss:D oss:D", "move oss:D oss:", "moveto disk:other disk:other"} {
		p.run(exitcode.Usage, same)
	}
	p.run(exitcode.OK, "moveto oss:D disk:new/e")
	p.wantObjects("disk:new/e disk:other")
	if got, err := os.ReadFile(filepath.Join(p.Src, "new", "e")); string(got) != "disk:a" {
		t.Errorf("the moved file holds %q, %v, want its first content", got, err)
	}

	p.must(os.Symlink("other", filepath.Join(p.Src, "link")))
	p.run(exitcode.Failed, "moveto disk:link disk:f")
	p.wantObjects("disk:f disk:link disk:new/e disk:other")
}

// TestInterruptedMoveOfOneObjectFinishes stops a move just after one of its requests took effect.
func TestInterruptedMoveOfOneObjectFinishes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ method, again string }{
		{http.MethodPut, ""}, {http.MethodDelete, ""}, {http.MethodDelete, " --restart"},
	} {
		t.Run(c.method+c.again, func(t *testing.T) {
			t.Parallel()
			p := newMovePlaces(moveBench(t))
			p.put("oss:a", nil)
			var arrived, stopped atomic.Bool
			p.server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == c.method && !arrived.Swap(true) {
					r.Header.Set("Replayed", "true")
					p.server.ServeHTTP(httptest.NewRecorder(), r)
					p.Signals <- os.Interrupt
				} else if !arrived.Load() || stopped.Load() || r.Header.Get("Replayed") != "" {
					return false
				}
				w.WriteHeader(http.StatusServiceUnavailable)
				return true
			})
			const line = "moveto oss:a oss:d/b"
			p.run(exitcode.Interrupted, line)
			stopped.Store(true)
			output.Contains(t, "summary", p.run(exitcode.OK, line+c.again), "1 object (5 B) deleted from the source")
			p.wantObjects("oss:d/b")
		})
	}
}

func TestClusterRenamesAndSortsIntoSubfolders(t *testing.T) {
	t.Parallel()
	n := startMoveNode(t)
	p := newMovePlaces(n.Bench)
	n.Run(exitcode.OK, "ctl", "set", "allow_move=on")
	for _, place := range []string{"disk:a.csv", "disk:b.tar", "oss:in/c"} {
		p.put(place, nil)
	}
	for i, line := range []string{
		"oss:in/c oss:in/ --set rename_to=d", "disk: disk:csv --include /*.csv", "disk: disk:tar --include /*.tar",
	} {
		id := fmt.Sprint("j", i)
		p.run(exitcode.OK, "ctl add --move --yes --id "+id+" "+line)
		n.Reaches(id, fsm.Succeeded)
	}
	p.wantObjects("disk:csv/a.csv disk:tar/b.tar oss:in/d")
}

func TestMoveOfAListIntoASubfolder(t *testing.T) {
	t.Parallel()
	p := newMovePlaces(moveBench(t))
	for _, place := range []string{"oss:a", "oss:b", "oss:done/c"} {
		p.put(place, nil)
	}
	list := filepath.Join(p.Dir, "list")
	treetest.Rewrite(t, list, "a\ndone/c\n")
	p.run(exitcode.OK, "move oss: oss:done --files-from "+list)
	p.wantObjects("oss:b oss:done/a oss:done/c")
}

// TestMoveRemedies adds the flags that a failed move prints to its command line, and runs it again.
func TestMoveRemedies(t *testing.T) {
	t.Parallel()
	const preserve, accept = `run again with (.*), or accept`, `accept the loss with (.*) \(move`
	file := func(change func(path string) error) func(*movePlaces) {
		return func(p *movePlaces) {
			p.put("disk:in/a", nil)
			if err := change(filepath.Join(p.Src, "in", "a")); err != nil {
				p.T.Skip(err)
			}
		}
	}
	object := func(edit func(*memory.Object)) func(*movePlaces) {
		return func(p *movePlaces) { p.put("oss:in/a", edit) }
	}
	// stale copies the object before it gets its properties.
	stale := func(edit func(*memory.Object), flags string) func(*movePlaces) {
		return func(p *movePlaces) {
			p.put("oss:in/a", nil)
			p.Run(exitcode.OK, p.args("copy oss:in oss:out --id earlier "+flags)...)
			p.put("oss:in/a", edit)
		}
	}
	owned := file(func(path string) error { return os.Chown(path, 4321, 4321) })
	tags := func(o *memory.Object) { o.Tags = "k=v" }
	untyped := func(o *memory.Object) { o.Header.Set("Content-Type", "application/octet-stream") }
	headers := func(o *memory.Object) {
		o.Header = http.Header{"Cache-Control": {"no-cache"}, "X-Oss-Meta-K": {"v"}, "Content-Type": {"x/y"}}
	}
	const streamed = " --set server_side_copy=false"
	const unlinked = " --handoff" // A linked file would keep all its properties.
	for name, c := range map[string]struct {
		setUp              func(*movePlaces)
		line, remedy, want string
	}{
		"owner":             {owned, "move disk:in disk:out" + unlinked, preserve, "disk:out/a"},
		"owner to a bucket": {owned, "move disk:in oss:out", preserve, "oss:out/a"},
		"owner, renamed":    {owned, "moveto disk:in/a oss:b", preserve, "oss:b"},
		"owner, accepted":   {owned, "move disk:in oss:out", accept, "oss:out/a"},
		"permissions":       {file(func(path string) error { return os.Chmod(path, os.ModeSetuid|0o700) }), "move disk:in oss:out", accept, "oss:out/a"},
		"hard link":         {file(func(path string) error { return os.Link(path, path+"2") }), "move disk:in oss:out", accept, "oss:out/a oss:out/a2"},
		"xattr":             {file(setUserXattr), "move disk:in disk:out" + unlinked, preserve, "disk:out/a"},
		"xattr to a bucket": {file(setUserXattr), "move disk:in oss:out", preserve, "oss:out/a"},
		"tags":              {object(tags), "move oss:in oss:out" + streamed, preserve, "oss:out/a"},
		"tags, new state":   {stale(tags, ""), "move oss:in oss:out --restart" + streamed, preserve, "oss:out/a"},
		"tags to a disk":    {object(tags), "move oss:in disk:out", accept, "disk:out/a"},
		"later headers":     {stale(headers, ""), "move oss:in oss:out", preserve, "oss:out/a"},
		"headers to a disk": {object(headers), "move oss:in disk:out", accept, "disk:out/a"},
		"encryption": {
			object(func(o *memory.Object) { o.Header.Set("X-Oss-Server-Side-Encryption", "AES256") }),
			"move oss:in oss:out" + streamed, preserve, "oss:out/a",
		},
		"subfolder":          {object(nil), "move oss:in oss:in/done", `with (--exclude .*)`, "oss:in/done/a"},
		"subfolder of files": {file(func(string) error { return nil }), "move disk:in disk:in/done --include a", `with (--exclude .*)`, "disk:in/done/a"},
		"subfolder in aws":   {object(nil), "move oss:in oss:in/done --patterns aws --exclude * --include *a", `final (--exclude .*)`, "oss:in/done/a"},
		"parent folder":      {object(nil), "move oss:in/ oss:", `with (--exclude .*)`, "oss:a"},
		"ambiguous patterns": {object(untyped), "move oss: disk:out --include in", `(--patterns brigade)`, "disk:out/in/a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newMovePlaces(moveBench(t))
			c.setUp(p)
			code := tree.Run(t.Context(), p.App, append(p.args(c.line), atOnce))
			printed := p.Stdout.String() + p.Stderr.String()
			remedy := regexp.MustCompile(c.remedy).FindStringSubmatch(printed)
			if code == exitcode.OK || remedy == nil {
				t.Fatalf("%s exited with %d, want a failure with the remedy %s:\n%s", c.line, code, c.remedy, printed)
			}
			p.run(exitcode.OK, c.line+" "+remedy[1])
			p.wantObjects(c.want)
		})
	}
}

// TestMoveSavesEqualContentWithOtherProperties checks that completing a copy loses nothing of an
// object that was moved earlier.
func TestMoveSavesEqualContentWithOtherProperties(t *testing.T) {
	t.Parallel()
	p := newMovePlaces(moveBench(t))
	for _, name := range []string{"X-Oss-Meta-First", "X-Oss-Meta-Second"} {
		p.put("oss:in/a", func(o *memory.Object) { o.Header.Set(name, "v") })
		p.run(exitcode.OK, "move oss:in oss:out --set preserve.tags=true")
	}
	if saved, _ := p.bucket.List("out/.brigade-replaced/", "", 10); len(saved) != 1 || saved[0].Header.Get("X-Oss-Meta-First") == "" {
		t.Errorf("the saved objects are %v, want the first object", saved)
	}
}

func TestOverlappingRunsOfAMoveTakeTurns(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{"move disk:in oss:out": "oss:out/a", "moveto disk:in/a oss:out/b": "oss:out/b"} {
		p := newMovePlaces(moveBench(t))
		p.put("disk:in/a", nil)
		second, codes := p.As(t), make(chan int, 2)
		start := func(b *treetest.Bench) { codes <- tree.Run(t.Context(), b.App, append(p.args(line), atOnce)) }
		var started atomic.Bool
		p.server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodPut && !started.Swap(true) {
				go start(second)
				for second.Stderr.String() == "" && len(codes) == 0 {
					time.Sleep(5 * time.Millisecond)
				}
			}
			return false
		})
		start(p.Bench)
		if a, b := <-codes, <-codes; a != exitcode.OK || b != exitcode.OK {
			t.Errorf("two runs of %s exited with %d and %d, want 0:\n%s", line, a, b, second.Stderr.String())
		}
		output.Contains(t, "the second run", second.Stderr.String(), "waiting for another run")
		p.wantObjects(want)
	}
}
