// Package needs declares what a test requires besides Go and versitygw. make test, which runs with
// -short, leaves such tests out, so that it is the same on every machine. Otherwise a test is skipped
// if this machine does not meet its requirements. With CI=true it fails instead.
package needs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// LongReason is the message of the skips that Long makes.
const LongReason = "left to make test-all"

// Long leaves a test out of make test, because it is slow or needs more than Go and versitygw.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(LongReason)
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
	Long(t)
	if os.Geteuid() != 0 || !canMount() {
		t.Log(reason)
		Lacks(t, "root, outside an unprivileged container")
	}
}

// Mounts skips the test unless it can mount file systems in a private mount namespace, either as
// root or in a user namespace.
func Mounts(t testing.TB) {
	t.Helper()
	Long(t)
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
	Long(t)
	// Debian installs servers in /usr/sbin, which is not on an ordinary user's PATH.
	for _, candidate := range []string{name, filepath.Join("/usr/sbin", name)} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	Lacks(t, "%s (package %s)", name, debianPackage)
	return ""
}
