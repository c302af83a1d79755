//go:build integration

package install_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const versionFile = "internal/leaf/buildinfo/version.go"

// TestReleaseIsOneVersion: the places that a release changes by hand agree.
func TestReleaseIsOneVersion(t *testing.T) {
	t.Parallel()
	want := release(t)
	for _, place := range []struct{ file, pattern string }{
		{"CHANGELOG.md", `(?m)^## (\d\S+)`},
		{"deploy/helm/brigade/Chart.yaml", `(?m)^version: (\S+)`},
		{"deploy/helm/brigade/Chart.yaml", `(?m)^appVersion: (\S+)`},
		{"deploy/kubernetes.yaml", `image: "brigade:(\S+)"`},
	} {
		if got := firstIn(t, place.file, place.pattern); got != want {
			t.Errorf("%s has %s, %s has %s", place.file, got, versionFile, want)
		}
	}
}

// TestVersionOfMake: the Makefile stamps the tag of a commit, and the last release with the commit where it has none.
func TestVersionOfMake(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run(t, "../..", "cp", "--parents", "Makefile", versionFile, dir)
	git := func(args ...string) string {
		return strings.TrimSpace(run(t, dir, "git", append(anonymous(), args...)...))
	}
	commit := func() string {
		git("commit", "--quiet", "--allow-empty", "--message=change")
		return git("rev-parse", "--short=12", "HEAD")
	}
	stamps := func(when, want string) {
		t.Helper()
		if got := run(t, dir, "env", "-u", "MAKEFLAGS", "make", "--dry-run", "build"); !strings.Contains(got, "main.version="+want+"'") {
			t.Errorf("%s the version is not %s:\n%s", when, want, got)
		}
	}
	stamps("without a repository", release(t))
	git("init", "--quiet")
	stamps("without a tag", release(t)+"+"+commit())
	git("tag", "--annotate", "--message=release", tag)
	stamps("at a tag", strings.TrimPrefix(tag, "v"))
	stamps("after a tag", release(t)+"+"+commit())
}

func release(t *testing.T) string {
	t.Helper()
	return firstIn(t, versionFile, `const Release = "(.+)"`)
}

// firstIn returns the group of a pattern's first match in a file of the checkout.
func firstIn(t *testing.T, file, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", file))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		t.Fatalf("%s has no %s", file, pattern)
	}
	return string(found[1])
}

// anonymous are options with which git commits and tags whatever its user has configured.
func anonymous() []string {
	return []string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgSign=false", "-c", "tag.gpgSign=false"}
}
