package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	sumsFile      = "SHA256SUMS"
	signatureFile = sumsFile + ".sigstore.json"
)

// removeSums removes the checksums and the signature of an earlier run, so that neither a failed
// run nor an unsigned one leaves a directory that looks signed.
func (m *maker) removeSums() error {
	for _, name := range []string{signatureFile, sumsFile} {
		if err := os.Remove(filepath.Join(m.out, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// checkTools finds a missing program or an unusable key before the long build. Only an unsigned
// build may go without SBOMs.
func (m *maker) checkTools(ctx context.Context) error {
	_, err := exec.LookPath(m.syft)
	if m.key == "" {
		if err != nil {
			m.syft = ""
		}
		return nil
	}
	if err == nil {
		_, err = exec.LookPath(m.cosign)
	}
	if err != nil {
		return fmt.Errorf("a signed release needs syft and cosign; install them or micromamba: %w", err)
	}
	if err := run(ctx, nil, m.cosign, "public-key", "--key", m.key, "--outfile", m.publicKey()); err != nil {
		return fmt.Errorf("cannot use the signing key; check SIGNING_KEY and COSIGN_PASSWORD: %w", err)
	}
	return nil
}

func (m *maker) publicKey() string { return filepath.Join(m.work, "cosign.pub") }

// sbom writes the list of the modules in a program, in the SPDX format, and returns the file's name.
func (m *maker) sbom(ctx context.Context, p platform, program string) (string, error) {
	name := fmt.Sprintf("brigade-%s-%s-%s.spdx.json", m.version, p.system, p.arch)
	// The licenses come from the module cache, which the build has filled.
	cache, err := exec.CommandContext(ctx, "go", "env", "GOMODCACHE").Output()
	if err != nil {
		return "", fmt.Errorf("find the module cache: %w", err)
	}
	env := []string{
		"SYFT_CHECK_FOR_APP_UPDATE=false", "SYFT_GOLANG_SEARCH_LOCAL_MOD_CACHE_LICENSES=true",
		"SYFT_GOLANG_LOCAL_MOD_CACHE_DIR=" + strings.TrimSpace(string(cache)),
	}
	return name, run(ctx, env, m.syft, "scan", "file:"+program, "--source-name", "brigade", "--source-version", m.version,
		"--output", "spdx-json="+filepath.Join(m.out, name))
}

// sums writes the SHA-256 checksums of the files in the format of sha256sum, and signs them if there
// is a key. The checksums appear in the output directory only after their signature.
func (m *maker) sums(ctx context.Context, names []string) error {
	slices.Sort(names)
	var text strings.Builder
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(m.out, name))
		if err != nil {
			return err
		}
		fmt.Fprintf(&text, "%x  %s\n", sha256.Sum256(content), name)
	}
	sums := filepath.Join(m.work, sumsFile)
	if err := os.WriteFile(sums, []byte(text.String()), 0o644); err != nil {
		return err
	}
	result := "The checksums are NOT SIGNED, because SIGNING_KEY is not set."
	if m.key != "" {
		if err := m.sign(ctx, sums); err != nil {
			return fmt.Errorf("sign the checksums: %w", err)
		}
		result = "The checksums are signed in " + signatureFile + "."
	}
	if m.syft == "" {
		result += " There are no SBOMs, because syft is not installed."
	}
	if err := os.Rename(sums, filepath.Join(m.out, sumsFile)); err != nil {
		return err
	}
	fmt.Println(text.String() + result)
	return nil
}

// sign signs a file, and checks the signature as docs/install.md does. It contacts no server, so
// the signature is in no transparency log.
func (m *maker) sign(ctx context.Context, file string) error {
	bundle := filepath.Join(m.work, signatureFile)
	err := run(ctx, nil, m.cosign, "sign-blob", "--yes", "--key", m.key, "--use-signing-config=false", "--tlog-upload=false",
		"--bundle", bundle, file)
	if err != nil {
		return err
	}
	err = run(ctx, nil, m.cosign, "verify-blob", "--key", m.publicKey(), "--bundle", bundle, "--insecure-ignore-tlog", file)
	if err != nil {
		return err
	}
	if err := os.Chmod(bundle, 0o644); err != nil {
		return err
	}
	return os.Rename(bundle, filepath.Join(m.out, signatureFile))
}
