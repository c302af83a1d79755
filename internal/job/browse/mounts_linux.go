package browse

import "github.com/bucketbrigade/brigade/transfer/store/mount"

// mountPointTest returns a function that reports whether a directory may be a mount point. Its path must
// have no symbolic links. Unlike device numbers, the mount table also shows bind mounts.
func mountPointTest() func(dir string) bool {
	mounts, err := mount.Read()
	if err != nil {
		return mayBeTopOfDevice
	}
	points := map[string]bool{}
	for _, m := range mounts {
		points[m.Point] = true
	}
	return func(dir string) bool { return points[dir] }
}
