//go:build integration && nightly

package install_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
)

// TestGoInstall installs the newest tag of a repository that holds this checkout, as `go install` does anywhere.
func TestGoInstall(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	origin := tagged(t, filepath.Join(dir, "origin.git"))
	bin := filepath.Join(dir, "bin")
	install := exec.Command("go", "install", "-trimpath", repository+"/cmd/brigade@latest")
	install.Dir = dir
	install.Env = append(os.Environ(),
		"GOFLAGS=-modcacherw "+os.Getenv("GOFLAGS"), // with other compiler flags every library would be compiled again
		"GOWORK=off", "CGO_ENABLED=0", "GOBIN="+bin, "GOMODCACHE="+modules(t, dir),
		"GOPRIVATE="+repository, "GOSUMDB=off", // all others come from the proxy that is set, as go.sum of the checkout has them
		"GIT_ALLOW_PROTOCOL=file", // git asks nobody else, whatever becomes of the next line
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+origin+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+repository)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("go install: %v\n%s", err, out)
	}
	program := filepath.Join(bin, "brigade")
	if got := run(t, dir, program, "version"); !strings.HasPrefix(got, "brigade "+strings.TrimPrefix(tag, "v")+" ") {
		t.Errorf("the version of %s is: %s", tag, got)
	}
	withinAMinute(t, func() { // now that nothing is left to compile
		again := exec.Command(install.Path, install.Args[1:]...)
		again.Dir, again.Env = install.Dir, install.Env
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("go install: %v\n%s", err, out)
		}
		copies(t, program)
	})
}

// withinAMinute holds an installation and a first copy to the time that they may take.
func withinAMinute(t *testing.T, do func()) {
	t.Helper()
	began := time.Now()
	do()
	figure.AtMost(t, "installing and copying", time.Since(began), time.Minute)
}

// tagged makes a bare repository of the files of this checkout as they are now, with a tag, and returns its path.
func tagged(t *testing.T, repo string) string {
	t.Helper()
	root := strings.TrimSpace(run(t, ".", "git", "rev-parse", "--show-toplevel"))
	run(t, root, "git", "init", "--quiet", "--bare", "--initial-branch=main", repo)
	git := func(args ...string) {
		options := append(anonymous(), "--git-dir="+repo, "--work-tree="+root, "-c", "core.bare=false", "-c", "core.compression=1")
		run(t, root, "git", append(options, args...)...)
	}
	git("add", "--all")
	git("commit", "--quiet", "--message=snapshot")
	git("tag", tag)
	return repo
}

// modules makes a module cache that has what this machine's has, but for the program's own module, and returns its path.
func modules(t *testing.T, dir string) string {
	t.Helper()
	have, own := strings.TrimSpace(run(t, ".", "go", "env", "GOMODCACHE")), filepath.Join(dir, "modules")
	for _, folder := range []string{"", "cache", "cache/download", "cache/download/github.com", "github.com"} {
		if err := os.MkdirAll(filepath.Join(own, folder), 0o755); err != nil {
			t.Fatal(err)
		}
		entries, err := os.ReadDir(filepath.Join(have, folder))
		if err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		for _, e := range entries {
			switch filepath.Join(folder, e.Name()) {
			case "cache", "cache/download", "cache/download/github.com", "github.com": // folders of our own
			case "cache/vcs", "cache/lock", "github.com/bucketbrigade", "cache/download/github.com/bucketbrigade":
			default:
				if err := os.Symlink(filepath.Join(have, folder, e.Name()), filepath.Join(own, folder, e.Name())); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	return own
}

// copies has a program copy a file. For root it does so in a root of its own, with nothing else in it: no library, no /etc, /proc or /tmp.
func copies(t *testing.T, program string) {
	t.Helper()
	dir := t.TempDir()
	src, dst := filepath.Join(dir, "src"), filepath.Join(dir, "dst")
	if err := os.MkdirAll(src, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(src, "a.txt"), []byte("one"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"import", "src", "dst", "--state-dir", "state"}
	if os.Getuid() == 0 {
		run(t, dir, "cp", program, "brigade")
		program, args = "chroot", append([]string{dir, "/brigade"}, args...)
	}
	run(t, dir, program, args...)
	if got, err := os.ReadFile(filepath.Join(dst, "a.txt")); err != nil || string(got) != "one" {
		t.Errorf("the copy is %q: %v", got, err)
	}
}
