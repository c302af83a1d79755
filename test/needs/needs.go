// Package needs declares what a test requires besides Go. Such a test belongs behind the build tag
// integration, so that go test ./... is the same on every machine. It is skipped if this machine does
// not meet its requirements. With CI=true it fails instead.
package needs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// IntegrationTag fails a test that was built without the tag integration. The functions that start
// other projects' programs, or that need root, call it to keep their callers out of make test.
func IntegrationTag(t testing.TB) {
	t.Helper()
	if !hasTag("integration") {
		t.Fatal("this test needs more than Go; move it to a file with //go:build integration")
	}
}

// Lacks skips the test, or fails it in CI. The message names the missing requirement, and must be
// the same for all tests that need it.
func Lacks(t testing.TB, format string, args ...any) {
	t.Helper()
	message := "missing requirement: " + fmt.Sprintf(format, args...)
	if os.Getenv("CI") == "true" {
		t.Fatal(message)
	}
	t.Skip(message)
}

// Have runs require as a subtest and reports whether the requirement is met. A test uses it to
// leave out one of its cases instead of being skipped as a whole.
func Have(t *testing.T, name string, require func(testing.TB)) bool {
	t.Helper()
	met := false
	t.Run(name, func(t *testing.T) {
		require(t)
		met = true
	})
	return met
}

// Root skips the test unless it runs as root and can create namespaces, which root cannot do in an
// unprivileged container. It logs the reason.
func Root(t testing.TB, reason string) {
	t.Helper()
	IntegrationTag(t)
	if os.Geteuid() != 0 || !canMount() {
		t.Log(reason)
		Lacks(t, "root, outside an unprivileged container")
	}
}

// Mounts skips the test unless it can mount file systems in a private mount namespace, either as
// root or in a user namespace.
func Mounts(t testing.TB) {
	t.Helper()
	IntegrationTag(t)
	if !canMount() {
		Lacks(t, "mount namespaces (root or user namespaces)")
	}
}

var canMount = sync.OnceValue(func() bool {
	args := []string{"--mount"}
	if os.Geteuid() != 0 {
		args = append(args, "--map-root-user")
	}
	return exec.Command("unshare", append(args, "mount", "-t", "tmpfs", "tmpfs", os.TempDir())...).Run() == nil
})

// Tool returns the path of a program, or skips the test if the program is not installed.
// debianPackage names the package that provides it.
func Tool(t testing.TB, name, debianPackage string) string {
	t.Helper()
	IntegrationTag(t)
	// Debian installs servers in /usr/sbin, which is not on an ordinary user's PATH.
	for _, candidate := range []string{name, filepath.Join("/usr/sbin", name)} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	Lacks(t, "%s (package %s)", name, debianPackage)
	return ""
}
