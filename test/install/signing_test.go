//go:build integration && nightly

package install_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
)

const signatureFile = "SHA256SUMS.sigstore.json"

// offline returns a program that runs without a network, and with the password of the tests' keys.
func offline(path, dir string) driver.Program {
	wrap := []string{"unshare", "--net"}
	if os.Geteuid() != 0 {
		wrap = append(wrap, "--map-root-user")
	}
	return driver.Program{Path: path, Dir: dir, Wrap: wrap, Env: []string{"COSIGN_PASSWORD=throwaway"}}
}

// newKeyPair returns the paths of a new private and public key.
func newKeyPair(t *testing.T) (private, public string) {
	t.Helper()
	dir := t.TempDir()
	_, err := offline("cosign", dir).Output(t.Context(), "generate-key-pair")
	check(t, err)
	return filepath.Join(dir, "cosign.key"), filepath.Join(dir, "cosign.pub")
}

// packager runs the program behind make packages, for this machine's platform.
type packager struct {
	t              *testing.T
	program        driver.Program
	nfpm           string
	key, publicKey string
}

func newPackager(t *testing.T, root, nfpm string) *packager {
	t.Helper()
	needs.Mounts(t) // Whoever may create that namespace may also create one for the network.
	needs.Tool(t, "cosign", "of conda-forge; make tools installs it")
	needs.Tool(t, "syft", "of conda-forge; make tools installs it")
	p := &packager{t: t, program: offline(filepath.Join(t.TempDir(), "packages"), root), nfpm: nfpm}
	run(t, root, "go", "build", "-o", p.program.Path, "./tools/packages")
	run(t, root, "go", "list", "-deps", "./cmd/brigade") // This downloads any missing modules.
	p.key, p.publicKey = newKeyPair(t)
	return p
}

func (p *packager) run(out string, flags ...string) driver.Result {
	args := []string{"-version", "0.99.1", "-platforms", "linux/" + runtime.GOARCH, "-nfpm", p.nfpm, "-out", out}
	result, err := p.program.Run(p.t.Context(), append(args, flags...)...)
	check(p.t, err)
	return result
}

// checkSignature runs the guide's commands on a download of one archive, intact and tampered with.
func checkSignature(t *testing.T, out, archive, publicKey string) {
	run(t, out, "sha256sum", "--check", "--strict", "SHA256SUMS")
	verify := examples(t, "install.md", "Verifying a download")[0]
	_, otherKey := newKeyPair(t)
	for _, c := range []struct {
		tamper string
		valid  bool
	}{
		{"true", true},
		{"echo >> " + archive, false},
		{"echo >> " + archive + " && sha256sum " + archive + " > SHA256SUMS", false},
		{"cp " + otherKey + " cosign.pub", false},
		{"rm " + signatureFile, false},
		{"mv " + archive + " other.tar.gz", false},
	} {
		dir := t.TempDir()
		run(t, out, "cp", archive, "SHA256SUMS", signatureFile, publicKey, dir)
		run(t, dir, "sh", "-c", c.tamper)
		got, err := offline("sh", dir).Run(t.Context(), "-c", verify)
		check(t, err)
		if (got.Code == 0) != c.valid {
			t.Errorf("after %q, the guide's commands exited with %d, want success: %v\n%s%s", c.tamper, got.Code, c.valid, got.Stdout, got.Stderr)
		}
	}
}

func checkSBOM(t *testing.T, out, name string) {
	if sums := run(t, out, "cat", "SHA256SUMS"); !strings.Contains(sums, name) {
		t.Errorf("the checksums lack %s:\n%s", name, sums)
	}
	type module struct{ Name, VersionInfo, LicenseConcluded string }
	var sbom struct{ Packages []module }
	check(t, json.Unmarshal([]byte(run(t, out, "cat", name)), &sbom))
	const raft = "github.com/hashicorp/raft"
	want := module{raft, firstIn(t, "go.mod", raft+` (v\S+)`), "MPL-2.0"}
	if !slices.Contains(sbom.Packages, want) {
		t.Errorf("the SBOM lists %v, want %v among them", sbom.Packages, want)
	}
}

// checkNoFalseSignature checks that a build that cannot sign fails, and that one without a key
// removes the signature of an earlier build.
func checkNoFalseSignature(t *testing.T, p packager) {
	p.t = t
	out := t.TempDir()
	missing := filepath.Join(out, "missing")
	for _, flags := range [][]string{
		{"-key", p.key, "-cosign", missing}, {"-key", p.key, "-syft", missing}, {"-key", p.publicKey}, {"-key", "env://NO_SUCH_KEY"},
	} {
		got := p.run(out, flags...)
		if files := run(t, out, "ls"); got.Code != 1 || files != "" {
			t.Errorf("packages %q exited with %d and wrote %q, want 1 and no files", flags, got.Code, files)
		}
	}
	check(t, os.WriteFile(filepath.Join(out, signatureFile), nil, 0o644))
	got := p.run(out, "-syft", missing, "-platforms", "")
	if files := run(t, out, "ls"); got.Code != 0 || files != "SHA256SUMS\n" || !strings.Contains(got.Stdout, "NOT SIGNED") {
		t.Errorf("packages without a key = %+v with the files %q, want only checksums, and a warning", got, files)
	}
}
