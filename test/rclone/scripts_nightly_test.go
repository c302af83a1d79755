//go:build integration && nightly

package rclone_test

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	gocmp "github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/output"
)

// script is a row of testdata/scripts.tsv.
type script struct {
	// outcome is "same" or "rejected".
	outcome string
	message string // a part of the error
	line    string
}

func readScripts(t *testing.T) (all []script) {
	text, err := os.ReadFile("testdata/scripts.tsv")
	must(t, err)
	for row := range strings.Lines(string(text)) {
		if columns := strings.Split(strings.TrimSpace(row), "\t"); row[0] != '#' {
			outcome, message, _ := strings.Cut(columns[1], ": ")
			all = append(all, script{outcome, message, columns[2]})
		}
	}
	return all
}

// patternTargets returns files that the scripts' patterns are aimed at, at the top and further down.
func patternTargets() (files []file) {
	for _, dir := range []string{"", "video/"} {
		for name := range strings.FieldsSeq("logs/* .git/* .coldvault/* .unwanted/* media/* dev/deep/* *.swp *.json") {
			files = append(files,
				file{key: dir + strings.Replace(name, "*", "new", 1), src: version{"new", time.Minute}},
				file{key: dir + strings.Replace(name, "*", "old", 1), dst: version{"old", day}})
		}
		files = append(files, file{key: dir + "index.html", src: version{"index", time.Minute}},
			file{key: dir + ".DS_Store", src: version{"finder", day}}, file{key: dir + ".env-cmdrc.json", dst: version{"{}", day}})
	}
	return files
}

// fillForScripts is like fill, and adds the source r2:backup/src.
func (tr *trial) fillForScripts() *trial {
	tr.fill()
	for _, f := range patternTargets() {
		tr.write(tr.t, filepath.Join(tr.dir, "photos", f.key), f.src)
		tr.write(tr.t, filepath.Join(tr.dir, "restore", f.key), f.dst)
		tr.put(tr.t, tr.r2, tr.bucket, "photos/"+f.key, f.dst)
	}
	for _, f := range append(startingTree(), patternTargets()...) {
		tr.put(tr.t, tr.r2, tr.bucket, "src/"+f.key, f.src)
	}
	return tr
}

// everything returns the sources and destinations. With headers, it adds those of each object that
// has a Cache-Control.
func (tr *trial) everything(headers bool) map[string]string {
	all := tr.destinations()
	for name := range all {
		if key, ok := strings.CutPrefix(name, "backup/"); ok && headers {
			head, err := clientOf(tr.r2).HeadObject(tr.t.Context(), &s3.HeadObjectInput{Bucket: &tr.bucket, Key: &key})
			must(tr.t, err)
			if head.CacheControl != nil {
				all[name] += "; " + *head.CacheControl + "; " + aws.ToString(head.ContentEncoding)
			}
		}
	}
	must(tr.t, fs.WalkDir(os.DirFS(tr.dir), "photos", func(key string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all[key] = "exists"
		}
		return err
	}))
	return all
}

// TestPublicScriptsHaveTheSameEffect runs each line with its own tool and with Brigade. The lines of mc
// are compared only if BRIGADE_MC names that program. Otherwise they must succeed and delete nothing
// unless they have --remove.
func TestPublicScriptsHaveTheSameEffect(t *testing.T) {
	w := newWorld(t)
	env := w.useOtherTools(t)
	w.newTrial(t).succeed("brigade remote import --rclone ~/.config/rclone/rclone.conf r2")
	scripts, same := readScripts(t), 0
	for i, s := range scripts {
		if s.outcome == "same" {
			same++
		}
		t.Run(fmt.Sprintf("%02d", i+1), func(t *testing.T) {
			t.Parallel()
			s.check(t, w, env)
		})
	}
	if same*10 < len(scripts)*9 {
		t.Errorf("%d of %d lines have the same effect, want nine in ten", same, len(scripts))
	}
}

func (s script) check(t *testing.T, w *world, env []string) {
	tool, rest, _ := strings.Cut(s.line, " ")
	line := "brigade " + rest + " --patterns " + tool
	if strings.Contains(rest, "move ") && tool == "rclone" || strings.HasPrefix(rest, "s3 mv") {
		line += " --move-min-age 0s" // only to save time
	}
	ours, headers := w.newTrial(t).fillForScripts(), strings.Contains(strings.ToLower(rest), "cache-control")
	before := ours.everything(headers)
	want := maps.Clone(before)
	theirs := w.newTrial(t)
	ours.env, theirs.env = env, env
	if s.outcome != "rejected" && w.programs[tool] != "" {
		theirLine := strings.Replace(s.line, " --watch", "", 1)
		if strings.HasPrefix(rest, "s3 sync") { // Current versions reject this flag.
			theirLine = strings.Replace(theirLine, " --recursive", "", 1)
		}
		// Without --overwrite, mc fails for each object that it leaves alone.
		stdout, stderr, code := theirs.fillForScripts().run(theirLine)
		if want = theirs.everything(headers); maps.Equal(want, before) && !strings.HasPrefix(rest, "check") {
			t.Fatalf("%s exited with code %d and changed nothing:\n%s%s", s.line, code, stdout, stderr)
		}
	}
	if strings.Contains(line, " --watch") && w.programs[tool] != "" {
		ours.checkFirstPass(line, want)
		return
	}
	stdout, stderr, code := ours.run(strings.Replace(line, " --watch", "", 1))
	wantCode := map[string]int{"rejected": 2}[s.outcome]
	if strings.HasPrefix(rest, "check") {
		wantCode = 4
	}
	if code != wantCode {
		t.Fatalf("%s exited with code %d, want %d:\n%s%s", line, code, wantCode, stdout, stderr)
	}
	output.Contains(t, line, stderr, s.message)
	got := ours.everything(headers)
	if w.programs[tool] == "" {
		for key := range before {
			if _, kept := got[key]; !kept && !strings.Contains(line, " --remove") {
				t.Errorf("%s deleted %s", line, key)
			}
		}
		return
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("%s left other objects than %s (-%[2]s +Brigade):\n%s\n%s%s", line, tool, diff, stdout, stderr)
	}
}

// checkFirstPass runs a command that does not end by itself for one pass, and checks the result.
func (tr *trial) checkFirstPass(line string, want map[string]string) {
	var printed output.Buffer
	cmd := tr.command(line)
	cmd.Stdout, cmd.Stderr = &printed, &printed
	must(tr.t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for timeout := time.After(3 * time.Minute); !strings.Contains(printed.String(), "pass 1 finished"); {
		select {
		case err := <-ended:
			tr.t.Fatalf("%s ended with %v:\n%s", line, err, printed.String())
		case <-timeout:
			tr.t.Fatalf("%s did not finish a pass:\n%s", line, printed.String())
		case <-time.After(100 * time.Millisecond):
		}
	}
	must(tr.t, cmd.Process.Kill())
	if _, killed := errors.AsType[*exec.ExitError](<-ended); !killed {
		tr.t.Errorf("%s ended by itself", line)
	}
	if diff := gocmp.Diff(want, tr.everything(false)); diff != "" {
		tr.t.Errorf("%s left other objects than mc (-mc +Brigade):\n%s", line, diff)
	}
}
