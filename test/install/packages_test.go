//go:build integration && nightly

package install_test

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
)

// TestPackages makes what is published for this machine's processor, and installs the archive and the package for Debian.
func TestPackages(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("packages are made and installed on Linux")
	}
	root := strings.TrimSpace(run(t, ".", "git", "rev-parse", "--show-toplevel"))
	nfpm := cmp.Or(os.Getenv("BRIGADE_NFPM"), filepath.Join(root, "bin", "tools", "nfpm"))
	if _, err := os.Stat(nfpm); err != nil {
		needs.Lacks(t, "no nfpm, which makes packages; `make tools` builds it: %v", err)
	}
	if _, err := os.Stat("/etc/ssl/certs/ca-certificates.crt"); err != nil {
		needs.Lacks(t, "a certificate bundle for the image (package ca-certificates)")
	}
	p := newPackager(t, root, nfpm)
	out := t.TempDir()
	if result := p.run(out, "-key", p.key); result.Code != 0 {
		t.Fatalf("packages exited with %d, want 0:\n%s", result.Code, result.Stderr)
	}
	name := "brigade-0.99.1-linux-" + runtime.GOARCH
	t.Run("signature", func(t *testing.T) { checkSignature(t, out, name+".tar.gz", p.publicKey) })
	t.Run("SBOM", func(t *testing.T) { checkSBOM(t, out, name+".spdx.json") })
	t.Run("no false signature", func(t *testing.T) { checkNoFalseSignature(t, *p) })
	t.Run("archive", func(t *testing.T) {
		dir := t.TempDir()
		program := filepath.Join(dir, name, "brigade")
		withinAMinute(t, func() {
			run(t, dir, "tar", "-xzf", filepath.Join(out, name+".tar.gz"))
			copies(t, program)
		})
		if got := run(t, dir, program, "version"); !strings.HasPrefix(got, "brigade 0.99.1 ") {
			t.Errorf(`version output = %q, want the prefix "brigade 0.99.1 "`, got)
		}
		if _, err := os.Stat(filepath.Join(dir, name, "docs", "reference", "nodes.md")); err != nil {
			t.Errorf("the archive lacks a page that messages refer to: %v", err)
		}
	})
	t.Run("first hour", func(t *testing.T) {
		t.Parallel()
		firstHour(t, filepath.Join(out, name+".tar.gz"))
	})
	t.Run("image", func(t *testing.T) { checkImage(t, filepath.Join(out, "brigade-0.99.1-image.tar")) })
	t.Run("deb", func(t *testing.T) {
		t.Parallel()
		needs.Root(t, "the package is installed in a root of its own")
		needs.Tool(t, "dpkg", "dpkg")
		needs.Tool(t, "setpriv", "util-linux")
		script, err := filepath.Abs("testdata/deb.sh")
		if err != nil {
			t.Fatal(err)
		}
		withinAMinute(t, func() {
			run(t, out, "unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", script, t.TempDir(), "brigade-0.99.1-"+runtime.GOARCH+".deb")
		})
	})
}

// checkImage follows an image from its index to the program in its layer.
func checkImage(t *testing.T, path string) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	files := untar(t, f)
	type node struct {
		Manifests, Layers []struct{ Digest string }
		Config            struct{ Digest string }
	}
	blob := func(digest string) []byte { return files["blobs/"+strings.Replace(digest, ":", "/", 1)] }
	at := files["index.json"]
	for {
		var n node
		if err := json.Unmarshal(at, &n); err != nil {
			t.Fatalf("cannot decode JSON: %v: %.100s", err, at)
		}
		if len(n.Manifests) > 0 {
			at = blob(n.Manifests[0].Digest)
			continue
		}
		if !bytes.Contains(blob(n.Config.Digest), []byte(`"Entrypoint":["/usr/local/bin/brigade"]`)) || len(n.Layers) != 1 {
			t.Fatalf("the manifest is %s", at)
		}
		z, err := gzip.NewReader(bytes.NewReader(blob(n.Layers[0].Digest)))
		if err != nil {
			t.Fatal(err)
		}
		layer := untar(t, z)
		if len(layer["usr/local/bin/brigade"]) == 0 || len(layer["etc/ssl/certs/ca-certificates.crt"]) == 0 {
			t.Error("the layer lacks the program, or the authorities that it trusts")
		}
		runsAlone(t, layer["usr/local/bin/brigade"])
		return
	}
}

// runsAlone starts the program of an image where there is nothing else, as a container does.
func runsAlone(t *testing.T, program []byte) {
	t.Helper()
	if os.Getuid() != 0 {
		return // only root can change the root
	}
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "brigade"), program, 0o755); err != nil {
		t.Fatal(err)
	}
	if got := run(t, root, "chroot", root, "/brigade", "version"); !strings.HasPrefix(got, "brigade 0.99.1 ") {
		t.Errorf("in a root of its own it says: %s", got)
	}
}

// untar reads all files of an archive.
func untar(t *testing.T, r io.Reader) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	for archive := tar.NewReader(r); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		if files[h.Name], err = io.ReadAll(archive); err != nil {
			t.Fatal(err)
		}
	}
}
