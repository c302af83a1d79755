package binary

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Released returns the path of the program built from a release commit. The binary is built once
// from the Git history and cached in bin/released. In a shallow clone, Released fetches the commit.
func Released(commit string) (string, error) {
	root, err := output("", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "bin", "released", "brigade-"+commit)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if _, err := output(root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		if _, fetchErr := output(root, "git", "fetch", "--quiet", "--depth=1", "origin", commit); fetchErr != nil {
			return "", errors.Join(err, fetchErr)
		}
	}
	tree, err := os.MkdirTemp("", "brigade-released-")
	if err != nil {
		return "", fmt.Errorf("create directory: %w", err)
	}
	defer os.RemoveAll(tree)
	archive := filepath.Join(tree, "source.tar")
	if _, err := output(root, "git", "archive", "--output="+archive, commit); err != nil {
		return "", err
	}
	if _, err := output(tree, "tar", "-xf", archive); err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", fmt.Errorf("create directory: %w", err)
	}
	built := filepath.Join(tree, "built")
	if _, err := output(tree, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", built, "./cmd/brigade"); err != nil {
		return "", err
	}
	return path, keep(built, path)
}

// keep installs the binary at path atomically, because the tests of other packages may be building
// it at the same time.
func keep(built, path string) error {
	text, err := os.ReadFile(built)
	if err != nil {
		return fmt.Errorf("read the program: %w", err)
	}
	f, err := os.CreateTemp(filepath.Dir(path), "building-")
	if err != nil {
		return fmt.Errorf("cache the program: %w", err)
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Chmod(0o755), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("cache the program: %w", errors.Join(err, os.Remove(f.Name())))
	}
	return nil
}

// output runs a command in dir and returns its standard output.
func output(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("run %s %v: %w: %s", name, args, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(bytes.TrimSpace(stdout.Bytes())), nil
}
