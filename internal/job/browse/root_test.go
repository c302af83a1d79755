package browse

import (
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestMayBeRootOfABucket(t *testing.T) {
	for prefix, want := range map[string]bool{"": true, "/": true, "./": true, "day1/": false, "/day1/": false} {
		l := &Location{source: &job.Side{At: store.Location{Scheme: "s3", Bucket: "b", Path: prefix}}}
		if got := l.MayBeRoot(t.Context()); got != want {
			t.Errorf("MayBeRoot() of prefix %q = %v, want %v", prefix, got, want)
		}
	}
}

func TestMayBeTopOfDevice(t *testing.T) {
	dir := t.TempDir()
	top := filepath.VolumeName(dir) + string(filepath.Separator)
	for name, want := range map[string]bool{dir: false, top: true, filepath.Join(dir, "missing"): true} {
		if got := mayBeTopOfDevice(name); got != want {
			t.Errorf("mayBeTopOfDevice(%q) = %v, want %v", name, got, want)
		}
	}
}
