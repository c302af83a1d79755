//go:build integration

package localcmd_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// checkAllSkipped checks that a pass has found the bench's ten objects at the destination.
func checkAllSkipped(t *testing.T, j client.Job, pass uint64) {
	t.Helper()
	if j.Pass != pass || j.Objects.Skipped != 10 || j.Objects.Copied != 0 {
		t.Errorf("pass %d has the counts %+v, want 10 objects skipped in pass %d", j.Pass, j.Objects, pass)
	}
}

func TestImportAndAgain(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.CheckProven(b.Document(exitcode.OK, "import", b.Src, b.Dst), 1)
	b.CheckCopied()
	checkAllSkipped(t, b.Document(exitcode.OK, "import", b.Src, b.Dst), 2)
	b.Write("new", "new")
	d := b.Document(exitcode.OK, "import", b.Src, b.Dst)
	if d.Pass != 3 || d.Objects.Copied != 1 || d.Objects.Skipped != 10 || d.Objects.Found != 11 || d.State != "succeeded" || !d.ListingDone {
		t.Errorf("third run: %+v", d)
	}
}

func TestOtherOptionsStartTheNextPass(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", "--id", "x", b.Src, b.Dst)
	d := b.Document(exitcode.OK, "import", "--id", "x", b.Src, b.Dst, "--exclude", "*1")
	if d.Pass != 2 || d.Objects.Filtered != 1 || d.Objects.Skipped != 9 {
		t.Errorf("with a filter: %+v", d)
	}
}

func TestOtherPlacesAreAskedAbout(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	other := filepath.Join(b.Dir, "other")
	b.Run(exitcode.OK, "import", "--id", "x", b.Src, b.Dst)
	_, errs := b.Run(exitcode.Usage, "import", "--id", "x", b.Src, other)
	output.Contains(t, "stderr", errs, "job x already exists with a different configuration: destination was file://"+b.Dst+", now file://"+other, "--restart")

	b.App.Terminals = term.Terminals{In: true, Err: true}
	b.App.In = strings.NewReader("n\n")
	_, errs = b.Run(exitcode.Usage, "import", "--id", "x", b.Src, other)
	output.Contains(t, "stderr", errs, "Discard its state and restart from scratch? [y/N]")
	_, errs = b.Run(exitcode.Usage, "import", "--id", "x", b.Src, other, "--yes")
	if strings.Contains(errs, "[y/N]") {
		t.Error("--yes was asked")
	}
	b.App.In = strings.NewReader("y\n")
	b.Run(exitcode.OK, "import", "--id", "x", b.Src, other)
	if _, err := os.Stat(filepath.Join(other, "d/0")); err != nil {
		t.Errorf("the confirmed job has not copied to its new destination: %v", err)
	}

	b.App.Terminals = term.Terminals{}
	out, _ := b.Run(exitcode.OK, "import", "--id", "x", b.Src, b.Dst, "--restart", "--json")
	checkAllSkipped(t, b.Decode(out), 1)
}

func TestEmptySource(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	empty := filepath.Join(b.Dir, "empty")
	if err := os.Mkdir(empty, 0o755); err != nil {
		t.Fatal(err)
	}
	if got := b.Document(exitcode.OK, "import", empty, b.Dst).Objects; got.Listed != 0 {
		t.Errorf("an empty source has the counts %+v, want nothing listed", got)
	}
	out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--include", "*.jpg", "--json")
	if got := b.Decode(out).Objects; got.Filtered != 10 {
		t.Errorf("a pattern that matches nothing has the counts %+v, want 10 filtered", got)
	}
}

func TestVerify(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	out, _ := b.Run(exitcode.OK, "import", "--type", "verify", b.Src, b.Dst)
	output.Contains(t, "stdout", out, "no differences: 10 objects are at the destination and identical")
	err := errors.Join(os.Remove(filepath.Join(b.Dst, "d/3")), os.WriteFile(filepath.Join(b.Dst, "d/4"), []byte("other"), 0o600),
		os.WriteFile(filepath.Join(b.Dst, "extra"), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	out, _ = b.Run(exitcode.Differs, "import", "--type", "verify", b.Src, b.Dst)
	output.Contains(t, "stdout", out, "missing (1):\n  d/3", "differs (1):\n  d/4", "  extra")
	if _, err := os.Stat(filepath.Join(b.Dst, "d/3")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("verify wrote: %v", err)
	}
}

func TestList(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("#odd", "x")
	out, errs := b.Run(exitcode.OK, "import", "--type", "list", b.Src)
	if want := "\\b64:I29kZA==\t1\nd/0\t9\nd/1\t9\n"; !strings.HasPrefix(out, want) || strings.Count(out, "\n") != 11 {
		t.Errorf("stdout is %q, want %q and 8 lines more", out, want)
	}
	output.Contains(t, "stderr", errs, "11 objects listed")
	out, _ = b.Run(exitcode.OK, "import", "--type", "list", b.Src, "--json")
	output.Contains(t, "stdout", out, `{"key":"#odd","size":1}`+"\n")
	if lines := strings.Split(strings.TrimSpace(out), "\n"); len(lines) != 12 || !strings.HasPrefix(lines[11], `{"id":`) {
		t.Errorf("%d lines, the last %q", len(lines), lines[len(lines)-1])
	}
}

func TestDryRunWritesNothing(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--exclude", "*1")
	output.Contains(t, "stdout", out, "dry run, nothing was written", "9 objects, 81 B would be copied", "  d/0  9 B  not at the destination", "1 filtered")
	for _, path := range []string{b.Dst, b.Env["XDG_STATE_HOME"]} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s is there: %v", path, err)
		}
	}
	out, _ = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--json")
	output.Contains(t, "stdout", out, `"dry_run":true`, `"copy":10`)
}

func TestJobFile(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	name := filepath.Join(b.Dir, "job.yaml")
	text := fmt.Sprintf("id: photos\nsource: {url: %q}\ndestination: {url: %q}\nfilter: {exclude: ['*9']}\n", b.Src, b.Dst)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	d := b.Document(exitcode.OK, "import", name, "--set", "task.objects=3")
	if d.ID != "photos" || d.Objects.Copied != 9 || d.Objects.Filtered != 1 {
		t.Errorf("result = %+v, want job photos with 9 copied and 1 filtered", d)
	}
}

func TestMisuse(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	bad := filepath.Join(b.Dir, "bad.yaml")
	if err := os.WriteFile(bad, []byte("id: x\nsorce: {url: /a}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		want string
		args []string
	}{
		{"import takes 1 to 2 arguments, got 0", []string{"import"}},
		{"quote patterns", []string{"import", "a", "b", "--exclude", "1.tmp", "2.tmp"}},
		{"unknown flag: --bogus", []string{"import", "--bogus"}},
		{`unknown command "improt"; did you mean import?`, []string{"improt"}},
		{"no such file", []string{"import", filepath.Join(b.Dir, "none.yaml")}},
		{bad + `:2:1: sorce: unknown key, did you mean "source"?`, []string{"import", bad}},
		{"s3://b/ is the only argument", []string{"import", "s3://b/"}},
		{`unknown scheme "ftp"; supported schemes: file, s3`, []string{"import", b.Src, "ftp://x/"}},
		{"inside the source", []string{"import", b.Src, filepath.Join(b.Src, "d")}},
		{"the same location", []string{"import", b.Src, b.Src}},
		{`unknown option "endpiont"`, []string{"import", b.Src, "s3://b/?endpiont=x"}},
		{"flag --compare: compare:", []string{"import", b.Src, b.Dst, "--compare", "sise"}},
		{`flag --bandwidth: limits.bandwidth: "5XB" is not a valid rate`, []string{"import", b.Src, b.Dst, "--bandwidth", "5XB"}},
		{`flag --concurrency: "many" is not an integer; see brigade import --help`, []string{"import", b.Src, b.Dst, "--concurrency", "many"}},
		{`flag --every: invalid duration "1x"; expected a value such as 90s, 15m or 1h30m; see`, []string{"import", b.Src, b.Dst, "--every", "1x"}},
		{"unknown shorthand flag: 'Z' in -Z; see brigade import --help", []string{"import", "-Z"}},
		{"unknown flag: --bandwidt; did you mean --bandwidth? (see brigade import --help)", []string{"import", b.Src, b.Dst, "--bandwidt", "5M"}},
		{"a store URL has the form s3://BUCKET/PREFIX/", []string{"import", b.Src, "s3:/b/?endpoint=http://127.0.0.1:1"}},
		{"flag --set: compare:", []string{"import", b.Src, b.Dst, "--set", "compare=sise"}},
		{"cannot be passed on the command line", []string{"import", b.Src, b.Dst, "--set", "source.secret_key=hunter2"}},
		{"flag --concurrency: 0 is out of range", []string{"import", b.Src, b.Dst, "--concurrency", "0"}},
		{"flag --memory:", []string{"import", b.Src, b.Dst, "--memory", "1"}},
		{"flag --id: id:", []string{"import", b.Src, b.Dst, "--id", "a/b"}},
	} {
		_, errs := b.Run(exitcode.Usage, tc.args...)
		output.Contains(t, fmt.Sprint(tc.args), errs, tc.want)
		if strings.Count(errs, "\n") != 1 || !strings.HasPrefix(errs, "brigade: ") {
			t.Errorf("%v: not one line: %q", tc.args, errs)
		}
		if strings.Contains(errs, "hunter2") {
			t.Error("the error shows a secret")
		}
	}
	if _, err := os.Stat(b.Env["XDG_STATE_HOME"]); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("misuse left state behind: %v", err)
	}
}

func TestMissingSourceLeavesNoState(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	none := filepath.Join(b.Dir, "none")
	_, errs := b.Run(exitcode.Fatal, "import", none, b.Dst, "--id", "x")
	output.Contains(t, "stderr", errs, none)
	entries, err := os.ReadDir(filepath.Join(b.Env["XDG_STATE_HOME"], "brigade/jobs"))
	if err != nil || len(entries) != 0 {
		t.Errorf("state is left: %v, %v", entries, err)
	}
	if _, err := os.Stat(b.Dst); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the destination is there: %v", err)
	}
}

func TestOptionsChangedWhileTheSourceIsMissing(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", "--id", "x", b.Src, b.Dst)
	away := b.Src + ".away"
	if err := os.Rename(b.Src, away); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.Fatal, "import", "--id", "x", b.Src, b.Dst, "--verify", "size")
	if err := os.Rename(away, b.Src); err != nil {
		t.Fatal(err)
	}
	d := b.Document(exitcode.OK, "import", "--id", "x", b.Src, b.Dst, "--verify", "size")
	if d.Pass != 2 || d.Objects.Found != 10 {
		t.Errorf("pass %d found %d objects, want pass 2 to find 10", d.Pass, d.Objects.Found)
	}
}

func TestStateInUseOrNewer(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	other := make(chan string, 1)
	var once sync.Once
	b.Put = func(context.Context, string) error {
		once.Do(func() {
			var errs output.Buffer
			second := b.SameApp()
			second.Err, second.Out = &errs, &errs
			code := tree.Run(b.T.Context(), second, []string{"import", b.Src, b.Dst})
			other <- fmt.Sprintf("exit %d: %s", code, errs.String())
		})
		return nil
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	output.Contains(t, "the second import", <-other, "exit 1: ", fmt.Sprintf("process ID %d", os.Getpid()))
	b.CheckCopied()

	files, err := filepath.Glob(filepath.Join(b.Env["XDG_STATE_HOME"], "brigade/jobs/*/version"))
	if err != nil || len(files) != 1 {
		t.Fatalf("version files: %v, %v", files, err)
	}
	if err := os.WriteFile(files[0], []byte("99\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := b.Run(exitcode.Fatal, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, "newer version")
}

func TestInterruptAndResume(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	var writes atomic.Int32
	b.Put = func(ctx context.Context, _ string) error {
		switch writes.Add(1) {
		case 1:
			b.Signals <- os.Interrupt
		case 10: // the pass must not end before the signal is heard
			<-ctx.Done()
			return context.Cause(ctx)
		}
		return nil
	}
	_, errs := b.Run(exitcode.Interrupted, "import", b.Src, b.Dst, "--concurrency", "1")
	output.Contains(t, "stderr", errs, "interrupted; run the same command again to resume")
	b.Put = nil
	_, errs = b.Run(exitcode.OK, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, "resuming pass 1")
	b.CheckCopied()
}

func TestSecondSignalStopsAtOnce(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Put = func(ctx context.Context, _ string) error {
		select {
		case b.Signals <- os.Interrupt:
		default:
		}
		<-ctx.Done() // a store that hangs
		return context.Cause(ctx)
	}
	_, errs := b.Run(exitcode.Interrupted, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, "interrupted")
}

func TestFullDestinationPauses(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Put = func(context.Context, string) error {
		return &store.Error{Op: "put", Class: store.Full, Err: errors.New("no space left on device")}
	}
	out, errs := b.Run(exitcode.Fatal, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, "is paused: ", "no space left on device")
	if n := strings.Count(out+errs, "no space left on device"); n != 1 {
		t.Errorf("the error is printed %d times, want once:\n%s%s", n, out, errs)
	}
	b.Put = nil
	d := b.Document(exitcode.OK, "import", b.Src, b.Dst)
	if d.Pass != 1 || d.Objects.Copied != 10 {
		t.Errorf("resumed job = %+v, want 10 copied in pass 1", d)
	}
	b.CheckCopied()
}

func TestFailedObjectsAndRetry(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	var mended atomic.Bool
	b.Put = func(_ context.Context, key string) error {
		if key == "d/7" && !mended.Load() {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("bad name")}
		}
		return nil
	}
	d := b.Document(exitcode.Failed, "import", b.Src, b.Dst)
	if d.State != "failed" || d.Objects.Failed != 1 || d.Objects.Copied != 9 || len(d.Errors) != 1 || d.Errors[0].Key != "d/7" ||
		d.Errors[0].Class != "permanent" || !strings.Contains(d.Errors[0].Reason, "bad name") {
		t.Errorf(`result = %+v, want a failed job with 9 copied and one permanent "bad name" error for d/7`, d)
	}
	out, _ := b.Run(exitcode.Failed, "import", b.Src, b.Dst)
	output.Contains(t, "stdout", out, "1 object failed", "failed, permanent error (1):\n  d/7  ", "failed.list")

	b.App.Terminals = term.Terminals{In: true, Err: true}
	b.App.In = answer{func() { mended.Store(true) }, strings.NewReader("y\n")}
	out, errs := b.Run(exitcode.OK, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, "Retry the 1 failed object? [y/N]")
	output.Contains(t, "stdout", out, "pass 3")
	b.CheckCopied()
}

// answer does something before it answers.
type answer struct {
	before func()
	from   *strings.Reader
}

func (a answer) Read(p []byte) (int, error) {
	a.before()
	return a.from.Read(p)
}

func TestSecretsStaySealed(t *testing.T) {
	t.Parallel()
	const secret = "hunter2-hunter2-hunter2"
	b := treetest.NewBench(t)
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"] = secret + "-ak"
		b.Env["BRIGADE_"+side+"_SECRET_KEY"] = secret
		b.Env["BRIGADE_"+side+"_SESSION_TOKEN"] = secret + "-token"
	}
	b.Env["BRIGADE_LOG"] = "debug"
	var given atomic.Int32
	b.App.Stores["file"] = store.Provider{Validate: file.Validate, Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		if cfg.Credentials == (store.Credentials{AccessKey: secret + "-ak", SecretKey: secret, SessionToken: secret + "-token"}) {
			given.Add(1)
		}
		return b.Open(ctx, cfg)
	}}
	out, errs := b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if strings.Contains(out+errs, secret) {
		t.Error("a secret was printed")
	}
	// Without the variables the sealed credentials are used.
	for name := range b.Env {
		if strings.HasPrefix(name, "BRIGADE_SRC") || strings.HasPrefix(name, "BRIGADE_DST") {
			delete(b.Env, name)
		}
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if given.Load() != 4 {
		t.Errorf("the stores got the credentials %d times, want 4", given.Load())
	}
	err := filepath.WalkDir(b.Env["XDG_STATE_HOME"], func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		data, err := os.ReadFile(path)
		if bytes.Contains(data, []byte(secret)) {
			t.Errorf("%s holds a secret", path)
		}
		if info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	b.Env["BRIGADE_LOG"] = "loud"
	_, errs = b.Run(exitcode.Usage, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, `BRIGADE_LOG: invalid log level "loud"; allowed: debug, info, warn, error`)
	b.Env["BRIGADE_LOG"] = ""
	b.Env["BRIGADE_SRC_ACCESS_KEY"] = "x"
	_, errs = b.Run(exitcode.Usage, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, "BRIGADE_SRC_ACCESS_KEY and BRIGADE_SRC_SECRET_KEY must be set together")
}

// TestListKeepsNothing lists where no state can be kept, which a copy is refused for.
func TestListKeepsNothing(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b.Env["XDG_STATE_HOME"] = file // no directory can be made in it
	out, errs := b.Run(exitcode.OK, "import", "--type", "list", b.Src, "--exclude", "*1")
	if !strings.HasPrefix(out, "d/0\t9\nd/2\t9\n") || strings.Count(out, "\n") != 9 {
		t.Errorf("stdout is %q", out)
	}
	output.Contains(t, "stderr", errs, "9 objects listed")
	out, _ = b.Run(exitcode.OK, "import", "--type", "list", b.Src, "--json")
	output.Contains(t, "stdout", out, `{"key":"d/0","size":9}`+"\n", `"state":"succeeded"`)
	_, errs = b.Run(exitcode.Fatal, "import", b.Src, b.Dst)
	output.Contains(t, "stderr", errs, "cannot save state in "+file, "--state-dir")
}
