package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestOpenReportsFeatures(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "plain", "linked", "marked", "long")
	must(t, os.Link(filepath.Join(dir, "linked"), filepath.Join(dir, "second")))
	if err := unix.Setxattr(filepath.Join(dir, "marked"), "user.color", []byte("blue"), 0); err != nil {
		needs.Lacks(t, "set an extended attribute: %v", err)
	}
	for _, letter := range []string{"a", "b"} { // the names exceed the buffer of hasXattrs
		must(t, unix.Setxattr(filepath.Join(dir, "long"), "user."+strings.Repeat(letter, 200), nil, 0))
	}
	d := open(t, dir, store.RoleSource)
	for key, want := range map[string]store.Features{
		"plain": 0, "linked": store.FeatureHardLink, "marked": store.FeatureXattrs, "long": store.FeatureXattrs,
	} {
		body, o, err := d.Open(t.Context(), key, store.OpenOptions{Length: -1})
		must(t, err)
		must(t, body.Close())
		if o.Features != want {
			t.Errorf("Open(%q) has features %q, want %q", key, o.Features.Names(), want.Names())
		}
	}
}
