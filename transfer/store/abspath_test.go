//go:build unix

package store

import (
	"errors"
	"os"
	"testing"
)

func TestParseResolvesDotDotThroughLinks(t *testing.T) {
	root := ResolvePath(t.TempDir())
	err := errors.Join(
		os.MkdirAll(root+"/releases/v2/data", 0o755),
		os.Symlink("releases/v2", root+"/current"),
		os.Symlink("releases", root+"/alias"),
		os.Symlink("v2", root+"/releases/latest"),
		os.Symlink("nowhere/deep", root+"/broken"),
	)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(root + "/current") // this sets $PWD, as a shell does
	for raw, want := range map[string]string{
		"../out":                             "/releases/out",
		"../out/":                            "/releases/out/",
		"..":                                 "/releases",
		"data/../../../out":                  "/out",
		root + "/current/../out":             "/releases/out",
		"file://" + root + "/current/../out": "/releases/out",
		"urllist:../urls":                    "/releases/urls",
		// These paths mean what their text says, and must keep the job IDs that they have.
		"data":                        "/current/data",
		"data/../out":                 "/current/out",
		"missing/../out":              "/current/out",
		"a..b":                        "/current/a..b",
		root + "/alias/latest/../out": "/alias/out",
	} {
		if got, err := Parse(raw); err != nil || got.Path != root+want {
			t.Errorf("Parse(%q) = %q, %v; want %q", raw, got.Path, err, root+want)
		}
	}
	if got, err := Parse(root + "/broken/../out"); err == nil {
		t.Errorf("Parse of a path through a broken link = %q, want an error", got.Path)
	}
}
