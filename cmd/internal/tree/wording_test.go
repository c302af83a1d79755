package tree_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/golden"
)

// varying matches the parts of the output that differ between runs, and has their replacements.
var varying = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`import-[0-9a-f]{12}`), "JOB"},
	{regexp.MustCompile(`took \S+: (\S+ \S*B/s, )?\S+ objects/s`), "took TIME: RATES"},
	{regexp.MustCompile(`(?m) +$`), ""},
}

// transcript records command lines with their output.
type transcript struct {
	*treetest.Bench
	text strings.Builder
}

// run runs a command line, in which SRC and DST stand for the bench's directories.
func (s *transcript) run(code int, line string) {
	s.T.Helper()
	stdout, stderr := s.Run(code, strings.Fields(strings.NewReplacer("SRC", s.Src, "DST", s.Dst).Replace(line))...)
	fmt.Fprintf(&s.text, "$ brigade %s\n", line)
	for line := range strings.Lines(stderr) {
		fmt.Fprint(&s.text, "stderr: ", line)
	}
	fmt.Fprintf(&s.text, "%sexit code %d\n\n", stdout, code)
}

// remove deletes a file or a tree.
func (s *transcript) remove(path ...string) {
	s.T.Helper()
	if err := os.RemoveAll(filepath.Join(path...)); err != nil {
		s.T.Fatal(err)
	}
}

// awaitDeletion waits until a copy without a source is old enough to be deleted.
func (s *transcript) awaitDeletion() {
	s.T.Helper()
	for end := time.Now().Add(treetest.Patience); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		var plan struct{ Delete struct{ Objects int } }
		out, _ := s.Run(exitcode.OK, "sync", s.Src, s.Dst, "--dry-run", "--json")
		if err := json.Unmarshal([]byte(out), &plan); err != nil {
			s.T.Fatal(err)
		}
		if plan.Delete.Objects > 0 {
			return
		}
	}
	s.T.Fatal("a dry run selects nothing for deletion")
}

func (s *transcript) String() string {
	text := strings.NewReplacer(s.Src, "SRC", s.Dst, "DST", s.Dir, "HOME").Replace(s.text.String())
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.replacement)
	}
	return text
}

// TestWording keeps the output of the common results in testdata/wording. Other tests assert exit codes,
// reason codes and JSON fields, so that rewording a result changes only these files.
func TestWording(t *testing.T) {
	t.Parallel()
	for name, play := range map[string]func(*transcript){
		"copy": func(s *transcript) {
			s.run(exitcode.OK, "copy SRC DST --dry-run")
			s.run(exitcode.OK, "copy SRC DST")
			s.run(exitcode.OK, "copy SRC DST")
		},
		"check": func(s *transcript) {
			s.Run(exitcode.OK, "copy", s.Src, s.Dst)
			s.run(exitcode.OK, "check SRC DST")
			s.remove(s.Src, "d/1")
			s.remove(s.Dst, "d/2")
			s.Write("d/3", "other content")
			s.run(exitcode.Differs, "check SRC DST")
		},
		"deletions": func(s *transcript) {
			s.Run(exitcode.OK, "copy", s.Src, s.Dst)
			s.remove(s.Src, "d/1")
			s.awaitDeletion()
			s.run(exitcode.OK, "sync SRC DST --dry-run")
			s.run(exitcode.Failed, "sync SRC DST")
			s.run(exitcode.OK, "sync SRC DST --max-delete 1")
			s.remove(s.Src, "d")
			s.run(exitcode.Failed, "sync SRC DST --max-delete 100")
		},
		"sources": func(s *transcript) {
			s.run(exitcode.OK, "copy SRC DST --include *.jpg")
			s.remove(s.Src, "d")
			s.run(exitcode.OK, "copy SRC DST")
			s.run(exitcode.Fatal, "copy SRC/missing DST")
			s.run(exitcode.Usage, "copy s3://key:secret@bucket/?endpoint=http://127.0.0.1:1 DST")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &transcript{Bench: treetest.NewBench(t)}
			s.App.Stores = job.Providers()
			play(s)
			golden.Check(t, filepath.Join("testdata", "wording", name+".txt"), s.String())
		})
	}
}
