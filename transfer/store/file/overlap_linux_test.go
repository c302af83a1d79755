//go:build integration

package file

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// mountAll makes mounts below dir. Each is "KIND SOURCE POINT", with the kind bind, ro, tmpfs or
// overlay. The source of an overlay is "LOWER,UPPER".
func mountAll(t *testing.T, dir string, mounts []string) {
	t.Helper()
	for _, m := range mounts {
		fields := strings.Fields(m)
		from, point := filepath.Join(dir, fields[1]), filepath.Join(dir, fields[2])
		switch fields[0] {
		case "tmpfs":
			must(t, unix.Mount("none", point, "tmpfs", 0, ""))
		case "overlay":
			lower, upper, _ := strings.Cut(fields[1], ",")
			options := fmt.Sprintf("lowerdir=%s/%s,upperdir=%[1]s/%[3]s,workdir=%[1]s/work", dir, lower, upper)
			if err := unix.Mount("overlay", point, "overlay", 0, options); err != nil {
				needs.Lacks(t, "mount an overlay: %v", err)
			}
		default:
			must(t, unix.Mount(from, point, "", unix.MS_BIND, ""))
		}
		if fields[0] == "ro" {
			must(t, unix.Mount("", point, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""))
		}
	}
}

func TestOverlapsThroughMounts(t *testing.T) {
	mounted := func(src, dst string) []mount.Overlap {
		return []mount.Overlap{{Source: src, Destination: dst, Mounted: true}}
	}
	needs.WithMounts(t, func(t *testing.T) {
		for name, tc := range map[string]struct {
			mounts   []string
			src, dst string
			want     []mount.Overlap
		}{
			"destination inside":     {[]string{"bind data/sub m"}, "data", "m", mounted("sub", "")},
			"source inside":          {[]string{"bind data/sub m"}, "m", "data", mounted("", "sub")},
			"both are mounts":        {[]string{"ro data m", "bind data/sub n"}, "m", "n", mounted("sub", "")},
			"same directory":         {[]string{"bind data m"}, "data", "m", []mount.Overlap{{}}},
			"missing destination":    {[]string{"bind data/sub m"}, "data", "m/new/deep", mounted("sub/new/deep", "")},
			"mount in destination":   {[]string{"bind data/sub out/m"}, "data", "out", mounted("sub", "m")},
			"mount in source":        {[]string{"bind out/m data/sub"}, "data", "out", mounted("sub", "m")},
			"mount in both":          {[]string{"bind m data/sub", "bind m out/m"}, "data", "out", mounted("sub", "m")},
			"parent in source":       {[]string{"bind out data/sub"}, "data", "out/m", mounted("sub/m", "")},
			"file onto itself":       {[]string{"bind data/sub m"}, "data/sub/f", "m", []mount.Overlap{{}}},
			"mounted file":           {[]string{"bind data/f m/f"}, "m/f", "data", []mount.Overlap{{}}},
			"upper layer in source":  {[]string{"overlay n,data/sub m"}, "data", "m", mounted("sub", "")},
			"file to its neighbor":   {[]string{"bind data/sub m"}, "data/f", "m", nil},
			"file to a parent":       {[]string{"bind data m"}, "data/sub/f", "m", nil},
			"siblings":               {[]string{"bind data/sub m", "bind data/sub2 n"}, "m", "n", nil},
			"missing sibling":        {[]string{"bind data m"}, "data/sub", "m/new", nil},
			"hidden in source":       {[]string{"bind data/sub m", "tmpfs - data/sub"}, "data", "m", nil},
			"hidden by a parent":     {[]string{"bind data out/m", "tmpfs - out"}, "data", "out", nil},
			"read-only mount":        {[]string{"ro data out/m"}, "data", "out", nil},
			"lower layer as source":  {[]string{"overlay data,n m"}, "data", "m", nil},
			"overlay onto its lower": {[]string{"overlay data,n m"}, "m", "data", nil},
		} {
			t.Run(name, func(t *testing.T) {
				dir := store.ResolvePath(t.TempDir())
				must(t, unix.Mount("none", dir, "tmpfs", 0, ""))
				t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
				write(t, dir, "data/f", "data/sub/f", "data/sub2/f", "m/f", "n/f", "out/m/f")
				must(t, os.Mkdir(filepath.Join(dir, "work"), 0o755))
				mountAll(t, dir, tc.mounts)
				got := Overlaps(filepath.Join(dir, tc.src), filepath.Join(dir, tc.dst))
				if !slices.Equal(got, tc.want) {
					t.Errorf("with %q: Overlaps(%s, %s) = %+v, want %+v", tc.mounts, tc.src, tc.dst, got, tc.want)
				}
			})
		}
	})
}
