//go:build integration

package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestErrorsAreFoundOnlyForTheirPlatform(t *testing.T) {
	dir := t.TempDir()
	source := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":  source("module example.test/m\ngo 1.26"),
		"main.go": source(`package main; import "example.test/m/lib"; func main() { lib.Sync() }`),
		// Windows has no syscall.Sync, and the constant does not fit into 32 bits.
		"lib/lib.go": source(`package lib; import "syscall"; func Sync() { syscall.Sync(); var _ int = 1 << 40 }`),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	for platform, want := range map[string]string{"linux/arm64": "", "windows/amd64": "syscall.Sync", "linux/386": "overflows"} {
		err := check(".", platform)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("check(%s) = %v, want an error with %q, or none if that is empty", platform, err, want)
		}
	}
}
