//go:build integration && unix

package localcmd_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func lstat(t *testing.T, elem ...string) fs.FileInfo {
	t.Helper()
	info, err := os.Lstat(filepath.Join(elem...))
	mustSucceed(t, err)
	return info
}
