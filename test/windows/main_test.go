//go:build integration && nightly

package windows_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/needs"
)

const (
	underWine = runtime.GOOS == "linux"
	onWindows = runtime.GOOS != "darwin" // the program is the Windows build
	timeout   = 5 * time.Minute
)

// shared is the installation that all tests use. The first test sets it up.
var shared struct {
	dir     string
	program string
	wine    *winePrefix // nil unless underWine
}

func TestMain(m *testing.M) {
	code := m.Run()
	var err error
	if shared.wine != nil {
		err = shared.wine.stop()
	}
	if err = errors.Join(err, os.RemoveAll(shared.dir)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

var install = sync.OnceValue(func() (err error) {
	if shared.dir, err = os.MkdirTemp("", "brigade-test-"); err != nil {
		return err
	}
	if !onWindows {
		shared.program, err = binary.Find(shared.dir)
		return err
	}
	shared.program = filepath.Join(shared.dir, "brigade.exe")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", shared.program, "../../cmd/brigade")
	build.Env = append(os.Environ(), "GOOS=windows", "GOARCH=amd64", "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build for Windows: %w\n%s", err, out)
	}
	if underWine {
		shared.wine, err = startWine(filepath.Join(shared.dir, "wine"), binary.Environment())
	}
	return err
})

// machine is one test's directory, in which it runs the program. Its methods take slash-separated
// names below that directory.
type machine struct {
	t   *testing.T
	dir string
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	if underWine {
		if runtime.GOARCH != "amd64" {
			needs.Lacks(t, "an amd64 processor, for Wine")
		}
		needs.Tool(t, "wine", "wine")
	}
	t.Parallel()
	must(t, install())
	parent := shared.dir
	if underWine {
		parent = shared.wine.driveC()
	}
	m := &machine{t: t, dir: filepath.Join(parent, t.Name())}
	must(t, os.RemoveAll(m.dir)) // for -count
	must(t, os.Mkdir(m.dir, 0o755))
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// host returns the path by which the test reaches a file.
func (m *machine) host(name string) string { return filepath.Join(m.dir, name) }

// path returns the path by which the program reaches a file, such as C:\TestCopy\src.
func (m *machine) path(name string) string {
	if !underWine {
		return m.host(name)
	}
	return "C:" + strings.ReplaceAll(strings.TrimPrefix(m.host(name), shared.wine.driveC()), "/", `\`)
}

func (m *machine) command(args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(m.t.Context(), timeout)
	m.t.Cleanup(cancel)
	argv, env := append([]string{shared.program}, args...), binary.Environment()
	if underWine {
		argv, env = append([]string{"wine"}, argv...), shared.wine.env
	}
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = m.dir
	cmd.Env = slices.Concat(env, []string{"XDG_STATE_HOME=" + m.path("state"), "BRIGADE_REMOTES_FILE=" + m.path("remotes")})
	return cmd
}

// run runs the program, which must exit with the given code and print no warning. It returns the
// standard output.
func (m *machine) run(code int, args ...string) string {
	m.t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := m.command(args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if cmd.ProcessState.ExitCode() != code || strings.Contains(stderr.String(), "warning") {
		m.t.Fatalf("brigade %q: %v, want exit code %d and no warning\n%s%s", args, err, code, &stderr, &stdout)
	}
	return stdout.String()
}

// report is like run, but decodes the JSON report into v.
func (m *machine) report(code int, v any, args ...string) {
	m.t.Helper()
	must(m.t, json.Unmarshal([]byte(m.run(code, append(args, "--json")...)), v))
}

// counts holds the outcomes in a job's JSON report.
type counts struct{ Copied, Skipped, Filtered, Failed, Deleted int }

// job is like run, but also checks the outcomes.
func (m *machine) job(code int, want counts, args ...string) {
	m.t.Helper()
	var report struct{ Objects counts }
	m.report(code, &report, args...)
	if report.Objects != want {
		m.t.Fatalf("brigade %q reported %+v, want %+v", args, report.Objects, want)
	}
}

// tree maps the names of files to their content.
type tree map[string]string

// modTime is the modification time of the files that write creates.
var modTime = time.Date(2020, 6, 1, 12, 0, 0, 1234500, time.UTC)

func (m *machine) write(dir string, files tree) {
	m.t.Helper()
	for name, content := range files {
		path := m.host(dir + "/" + name)
		must(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(m.t, os.WriteFile(path, []byte(content), 0o644))
		must(m.t, os.Chtimes(path, modTime, modTime))
	}
}

// wantTree checks that dir has exactly the given files, with the time that write gave them.
func (m *machine) wantTree(dir string, want tree) {
	m.t.Helper()
	files, missing := os.DirFS(m.host(dir)), maps.Clone(want)
	must(m.t, fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		delete(missing, name)
		got, err := fs.ReadFile(files, name)
		info, statErr := fs.Stat(files, name)
		switch content, ok := want[name]; {
		case err != nil || statErr != nil:
			return errors.Join(err, statErr)
		case !ok:
			m.t.Errorf("%s/%s exists, want no such file", dir, name)
		case string(got) != content:
			m.t.Errorf("%s/%s has %d bytes, %.20q; want %d bytes, %.20q", dir, name, len(got), got, len(content), content)
		case !info.ModTime().Equal(modTime):
			m.t.Errorf("%s/%s was modified at %v, want %v", dir, name, info.ModTime().UTC(), modTime)
		}
		return nil
	}))
	for name := range missing {
		m.t.Errorf("%s/%s is missing", dir, name)
	}
}
