//go:build integration

package ctl_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestCtlLook shows a configuration with what it says of itself, and as what it can be read again.
func TestCtlLook(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	file := n.JobFile("s3")
	url := fmt.Sprintf("s3://bucket/?endpoint=http://%s", treetest.ClosedPort(t))
	text := fmt.Sprintf("id: s3\nsource: {url: %q}\ndestination: {url: %q, access_key: AK, secret_key: SK}\ncompare: size\nfilter: {include: [\"*.jpg\", \"#1\"]}\n", n.Src, url)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", file, "--yes")
	out, _ := n.Run(exitcode.OK, "ctl", "look", "s3")
	output.Contains(t, "look", out, "type: copy # default", "compare: size\n", "verify: checksum # default", "objects: 10000 # default",
		`access_key: "***"`+"\n", "url: file://"+n.Src+"\n")
	if _, err := conf.Parse("look", []byte(out)); err != nil {
		t.Errorf("it cannot be read again: %v", err)
	}
	n.Run(exitcode.OK, "ctl", "pause", "s3")
	n.Run(exitcode.OK, "ctl", "edit", "s3", "--set", "destination.access_key=", "--set", "destination.secret_key=")
	out, _ = n.Run(exitcode.OK, "ctl", "look", "s3")
	output.Contains(t, "look", out, "# no credentials set")
	out, _ = n.Run(exitcode.OK, "ctl", "look", "s3", "--json")
	output.Contains(t, "look", out, `"compare":"size"`, `"include":["*.jpg","#1"]`)
}

// held starts a node and a job whose writes are held until release is called, which is for a job that was paused meanwhile. A node hears of
// a pause only after the command has returned, so release waits for that: else the held writes would arrive after all.
func held(t *testing.T, id string) (n *treetest.Node, release func()) {
	t.Helper()
	n = treetest.StartNode(t)
	writing, goOn := make(chan context.Context, 100), make(chan struct{})
	n.Put = func(ctx context.Context, _ string) error {
		writing <- ctx
		return cmp.Or(await(ctx, goOn), ctx.Err())
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile(id))
	first := <-writing
	return n, func() {
		n.Eventually("the held writes are called off", func() bool { return first.Err() != nil })
		close(goOn)
	}
}

// TestCtlEditKeys changes keys of a job as it runs, rests, is done and is started afresh.
func TestCtlEditKeys(t *testing.T) {
	t.Parallel()
	n, release := held(t, "photos")
	out, _ := n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "limits.bandwidth=1G", "--set", "max_failures=7", "--set", "priority=-3", "--set", "retries=0")
	output.Contains(t, "edit", out, "photos updated: limits.bandwidth, max_failures, priority, retries")
	out, _ = n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "bandwidth: 1G", "max_failures: 7", "priority: -3", "retries: 0")
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "max_failures=7")
	output.Contains(t, "edit", out, "photos is unchanged")
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "limits.bandwidth=", "--json")
	output.Contains(t, "edit", out, `"changed":["limits.bandwidth"]`, `"state":"running"`)

	_, errs := n.Run(exitcode.Fatal, "ctl", "edit", "photos", "--set", "compare=size", "--set", "max_failures=8")
	output.Contains(t, "stderr", errs, `compare cannot be changed while job "photos" is running; pause it (ctl pause)`)
	_, errs = n.Run(exitcode.Fatal, "ctl", "edit", "photos", "--set", "source.url="+filepath.Join(n.Dir, "d"))
	output.Contains(t, "stderr", errs, `source.url cannot be changed: job "photos" is running and in pass 1; submit a new job`)
	n.Run(exitcode.OK, "ctl", "pause", "photos")
	out, errs = n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "compare=size")
	output.Contains(t, "edit", out, "photos updated: compare")
	output.Contains(t, "stderr", errs, "brigade ctl continue photos", "brigade ctl run photos")
	other := filepath.Join(n.Dir, "other")
	_, errs = n.Run(exitcode.Fatal, "ctl", "edit", "photos", "--set", "destination.url="+other)
	output.Contains(t, "stderr", errs, `destination.url cannot be changed: job "photos" is paused and in pass 1`)

	out, _ = n.Run(exitcode.OK, "ctl", "redo", "photos", "--paused")
	output.Contains(t, "redo", out, "photos is paused")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "destination.url="+other)
	n.Dst = other
	release()
	n.Run(exitcode.OK, "ctl", "continue", "photos")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	if d := n.Status("photos"); d.Objects.Copied != 10 || d.Pass != 1 {
		t.Errorf("status = %+v, want 10 copied in pass 1", d)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "history", "--json")
	if strings.Count(out, `"verb":"edit"`) != 4 {
		t.Errorf("the history has %s", out)
	}
}

// TestFilterChangesMidPass: a change of what is copied, in the middle of a pass, applies to the remaining objects. Another
// pass follows, because the first ran under two configurations.
func TestFilterChangesMidPass(t *testing.T) {
	t.Parallel()
	n, release := held(t, "photos")
	n.Run(exitcode.OK, "ctl", "pause", "photos")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "filter.exclude=9")
	release()
	n.Run(exitcode.OK, "ctl", "continue", "photos")
	n.Reaches("photos", fsm.Succeeded)
	d := n.Status("photos")
	if o := d.Objects; d.Pass != 2 || o.Skipped != 9 || o.Filtered != 1 || o.Found != 10 || o.Listed != 10 {
		t.Errorf("pass %d has the counts %+v, want pass 2 with 10 listed and found, 9 skipped and 1 filtered", d.Pass, o)
	}
	if _, err := os.Stat(filepath.Join(n.Dst, "d", "9")); err == nil {
		t.Error("what is excluded was copied")
	}
}

func TestCtlEditBadInput(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	broken := filepath.Join(n.Dir, "broken.yaml")
	if err := os.WriteFile(broken, []byte("id: photos\nsource:\n  url: /a\n  ulr: b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		code int
		args []string
		want string
	}{
		"no such job":     {exitcode.Fatal, []string{"nothing", "--set", "compare=size"}, `job "nothing" not found`},
		"unknown key":     {exitcode.Usage, []string{"photos", "--set", "compar=size"}, `did you mean "compare"?`},
		"unknown to drop": {exitcode.Usage, []string{"photos", "--set", "compar="}, `did you mean "compare"?`},
		"no value":        {exitcode.Usage, []string{"photos", "--set", "compare"}, `has no "="`},
		"bad value":       {exitcode.Usage, []string{"photos", "--set", "compare=colour"}, "flag --set: compare:"},
		"secret in argv":  {exitcode.Usage, []string{"photos", "--set", "source.secret_key=hunter2"}, "secrets cannot be passed on the command line"},
		"no terminal": {exitcode.Usage, []string{"photos", "--set", "source.secret_key"},
			"cannot prompt without a terminal; use source.secret_key=env:NAME or source.secret_key=file:PATH"},
		"half of a key": {exitcode.Usage, []string{"photos", "--set", "source.secret_key=env:HOME"}, "requires source.access_key"},
		"another ID":    {exitcode.Usage, []string{"photos", "--set", "id=pictures"}, "the ID of job photos cannot be changed"},
		"both":          {exitcode.Usage, []string{"photos", "--set", "compare=size", "-f", broken}, "cannot be used together"},
		"broken file":   {exitcode.Usage, []string{"photos", "-f", broken}, `broken.yaml:4:3: source.ulr: unknown key, did you mean "url"?`},
		"no file":       {exitcode.Usage, []string{"photos", "-f", broken + "x"}, "no such file"},
		"no editor":     {exitcode.Usage, []string{"photos"}, "cannot open an editor without a terminal"},
		"another place": {exitcode.Fatal, []string{"photos", "--set", "destination.url=/elsewhere"}, "job \"photos\" is succeeded and in pass 1"},
		"no job":        {exitcode.Usage, nil, "one argument, got 0"},
	} {
		t.Run(name, func(t *testing.T) {
			_, errs := n.As(t).Run(test.code, append([]string{"ctl", "edit"}, test.args...)...)
			output.Contains(t, "stderr", errs, test.want)
			if strings.Contains(errs, "hunter2") {
				t.Error("the secret is shown")
			}
		})
	}
}

// TestCtlEditRefusesSlips: a new URL is checked as one that is added. The job's own is not checked again, for it has lost its escapes.
func TestCtlEditRefusesSlips(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	endpoint := fmt.Sprintf("endpoint=http://%s", treetest.ClosedPort(t))
	file := filepath.Join(n.Dir, "odd.yaml")
	text := fmt.Sprintf("id: odd\nsource: {url: %q}\ndestination: {url: %q, access_key: AK, secret_key: SK}\n", n.Src, "s3://bucket/%24AVG/?"+endpoint)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", file, "--yes")
	n.Run(exitcode.OK, "ctl", "pause", "odd")
	n.Run(exitcode.OK, "ctl", "edit", "odd", "--set", "compare=size")
	_, errs := n.Run(exitcode.Usage, "ctl", "edit", "odd", "--set", "destination.url=s3://bucket/x&secret_key=hunter2?"+endpoint)
	if !strings.Contains(errs, "the prefix contains a URL option") || strings.Contains(errs, "hunter2") {
		t.Errorf(`stderr = %q, want "the prefix contains a URL option" without the secret`, errs)
	}
	_, errs = n.Run(exitcode.OK, "ctl", "edit", "odd", "--yes", "--set", "destination.url=s3://bucket/year=2024&region=eu/?"+endpoint)
	output.Contains(t, "a name that may exist", errs, "destination.url is used as written, although the prefix contains a URL option")
	_, errs = n.Run(exitcode.OK, "ctl", "edit", "odd", "--json", "--set", "destination.url="+n.Dir+"/new",
		"--set", "destination.access_key=", "--set", "destination.secret_key=")
	output.Contains(t, "a new destination", errs, "will not carry evidence")
}

// TestCtlEditFile puts a job file in the place of the configuration.
func TestCtlEditFile(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	out, _ := n.Run(exitcode.OK, "ctl", "edit", "photos", "-f", n.JobFile("photos", "compare: size", "filter: {exclude: ['*.tmp']}"))
	output.Contains(t, "edit", out, "photos updated: compare, filter.exclude")
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos", "-f", n.JobFile("photos"))
	output.Contains(t, "edit", out, "photos updated: compare, filter.exclude")
}

// TestCtlEditList: a job whose list is replaced goes by the new one, however it was edited.
func TestCtlEditList(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "filter: {keys_from: "+n.List("d/1")+"}"))
	n.Reaches("photos", fsm.Succeeded)
	edits := map[string][]string{
		"d/2": {"--set", "filter.keys_from=" + n.List("d/2")},
		"d/3": {"--set", "filter.keys_from=file://" + n.List("d/3")},
		"d/4": {"-f", n.JobFile("photos", "filter: {keys_from: "+n.List("d/4")+"}")},
	}
	for key, args := range edits {
		n.Run(exitcode.OK, "ctl", "redo", "--paused", "photos")
		n.Run(exitcode.OK, append([]string{"ctl", "edit", "photos"}, args...)...)
		n.Run(exitcode.OK, "ctl", "continue", "photos")
		n.Reaches("photos", fsm.Succeeded)
		if _, err := os.Stat(filepath.Join(n.Dst, filepath.FromSlash(key))); err != nil {
			t.Errorf("after edit %q: Stat(%s) = %v, want nil", args, key, err)
		}
	}
	if _, err := os.Stat(filepath.Join(n.Dst, "d", "5")); err == nil {
		t.Error("what no list names was copied")
	}
	n.Run(exitcode.OK, "ctl", "redo", "--paused", "photos")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "filter.keys_from=")
	n.Run(exitcode.OK, "ctl", "continue", "photos")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
}

// TestFileWithoutCredentials: a file that says nothing of them does not take away what nobody else may have.
func TestFileWithoutCredentials(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	file := n.JobFile("s3")
	url := fmt.Sprintf("s3://bucket/?endpoint=http://%s&region=r", treetest.ClosedPort(t))
	if err := os.WriteFile(file, fmt.Appendf(nil, "id: s3\nsource: {url: %q}\ndestination: {url: %q}\n", url, n.Dst), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Env["BRIGADE_SRC_ACCESS_KEY"], n.Env["BRIGADE_SRC_SECRET_KEY"] = "AK", "SK"
	n.Run(exitcode.OK, "ctl", "add", file)
	n.Reaches("s3", fsm.Paused)
	out, _ := n.Run(exitcode.OK, "ctl", "edit", "s3", "-f", file)
	output.Contains(t, "edit with the same environment", out, "is unchanged")
	n.Env["BRIGADE_SRC_SECRET_KEY"] = "S2"
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "s3", "-f", file)
	output.Contains(t, "edit with another environment", out, "s3 updated: source.secret_key")
	delete(n.Env, "BRIGADE_SRC_ACCESS_KEY")
	delete(n.Env, "BRIGADE_SRC_SECRET_KEY")
	_, errs := n.Run(exitcode.Usage, "ctl", "edit", "s3", "-f", file)
	output.Contains(t, "stderr", errs, "the job has credentials for the source, but the file and the environment have none")
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "s3", "--set", "source.access_key=", "--set", "source.secret_key=")
	output.Contains(t, "edit", out, "s3 updated: source.access_key, source.secret_key")
	n.Run(exitcode.OK, "ctl", "edit", "s3", "-f", file)
}

// editor makes a script the user's editor. In it $1 is the text.
func editor(n *treetest.Node, script string) {
	n.T.Helper()
	path := filepath.Join(n.Dir, "editor")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nset -e\n"+script+"\n"), 0o700); err != nil {
		n.T.Fatal(err)
	}
	n.Env["EDITOR"] = path
	n.T.Setenv("TMPDIR", n.T.TempDir())
}

// kept finds the text that an error says is kept.
func kept(t *testing.T, errs string) (path, text string) {
	t.Helper()
	m := regexp.MustCompile(`your changes are saved in (\S+):.*brigade ctl edit photos -f (\S+)`).FindStringSubmatch(errs)
	if m == nil || m[1] != m[2] {
		t.Fatalf("no text is kept: %s", errs)
	}
	info, err := os.Stat(m[1])
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the text has mode %v, %v", info.Mode(), err)
	}
	content, err := os.ReadFile(m[1])
	if err != nil {
		t.Fatal(err)
	}
	return m[1], string(content)
}

// TestCtlEditor edits a job in an editor. No text that a user wrote is lost.
func TestCtlEditor(t *testing.T) {
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	leftovers := func() int {
		entries, err := os.ReadDir(os.Getenv("TMPDIR"))
		if err != nil {
			t.Fatal(err)
		}
		return len(entries)
	}

	editor(n, `grep -q '^# Job photos' "$1"`)
	out, _ := n.Run(exitcode.OK, "ctl", "edit", "photos")
	output.Contains(t, "edit without a change", out, "photos is unchanged")
	editor(n, `sed -i 's/^compare: default/compare: size/' "$1"`)
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos")
	output.Contains(t, "edit", out, "photos updated: compare")
	if leftovers() != 0 {
		t.Error("texts are left behind")
	}
	editor(n, `sed -i 's/$/ # a remark/; s/^compare: size/compare: "size"/' "$1"`)
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos")
	output.Contains(t, "edit of remarks", out, "is unchanged")
	editor(n, `exit 3`)
	_, errs := n.Run(exitcode.Fatal, "ctl", "edit", "photos")
	output.Contains(t, "stderr", errs, "editor ", "exit status 3")
	if leftovers() != 0 {
		t.Error("texts are left behind")
	}

	editor(n, `sed -i 's/^compare: size/compare: [/' "$1"`)
	_, errs = n.Run(exitcode.Usage, "ctl", "edit", "photos")
	output.Contains(t, "stderr", errs, "invalid YAML")
	kept(t, errs)
	editor(n, `sed -i 's/^compare: size/compare: sise/' "$1"`)
	_, errs = n.Run(exitcode.Usage, "ctl", "edit", "photos")
	path, text := kept(t, errs)
	if m := regexp.MustCompile(`photos\.yaml:(\d+):\d+: compare: unknown value "sise", did you mean "size"\?`).FindStringSubmatch(errs); m == nil ||
		!strings.HasPrefix(strings.Split(text, "\n")[atoi(t, m[1])-1], "compare: sise") {
		t.Errorf("the error does not name the line: %s", errs)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(text, "sise", "mtime", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos", "-f", path)
	output.Contains(t, "edit from what was kept", out, "photos updated: compare")
}

func atoi(t *testing.T, s string) (n int) {
	t.Helper()
	if _, err := fmt.Sscan(s, &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// TestCtlEditConflict: somebody else changes the job while it is in the editor.
func TestCtlEditConflict(t *testing.T) {
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	open, goOn := filepath.Join(n.Dir, "open"), filepath.Join(n.Dir, "go-on")
	editor(n, fmt.Sprintf(`sed -i 's/^verify: checksum/verify: size/' "$1"; touch %s; while [ ! -e %s ]; do sleep 0.01; done`, open, goOn))
	other := n.As(t)
	meanwhile := make(chan struct{})
	go func() {
		defer close(meanwhile)
		defer func() { _ = os.WriteFile(goOn, nil, 0o600) }()
		n.Eventually("the editor is open", func() bool { _, err := os.Stat(open); return err == nil })
		tree.Run(context.Background(), other.App, []string{"ctl", "edit", "photos", "--set", "compare=size"})
	}()
	_, errs := n.Run(exitcode.Fatal, "ctl", "edit", "photos")
	<-meanwhile
	output.Contains(t, "stderr", errs, `job "photos" has changed since you read its configuration`, "someone else changed compare", "brigade ctl look photos")
	path, text := kept(t, errs)
	output.Contains(t, "the text", text, "verify: size", "compare: default")
	out, _ := n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "verify: checksum", "compare: size")
	out, _ = n.Run(exitcode.OK, "ctl", "edit", "photos", "-f", path)
	output.Contains(t, "edit from what was kept", out, "photos updated: compare, verify")
}

// TestCtlEditAgain goes back to the editor where a terminal can be asked.
func TestCtlEditAgain(t *testing.T) {
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	editor(n, `if grep -q '^compare: sise' "$1"; then sed -i 's/sise/size/' "$1"; else sed -i 's/^compare: default/compare: sise/' "$1"; fi`)
	n.App.Terminals = term.Terminals{In: true, Out: true, Err: true}
	n.App.In = strings.NewReader("y\n")
	out, errs := n.Run(exitcode.OK, "ctl", "edit", "photos")
	output.Contains(t, "stderr", errs, `compare: unknown value "sise"`, "Edit again? [y/N]")
	output.Contains(t, "edit", out, "photos updated: compare")
}
