package mount

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// Overlaps returns the overlaps between two resolved paths that the mount table reveals.
//
// It starts from the same regions as CompareTrees, which only prevents deletions. An overlap found here
// stops the job, so harmless and unproven ones are omitted.
func Overlaps(src, dst string) (found []Overlap) {
	all, err := Read()
	if err != nil {
		return nil // without /proc, only inodes are compared
	}
	for written, read := range sharedRegions(all, Dir{mountAt(all, dst), dst}, Dir{mountAt(all, src), src}) {
		if written == unknownLayer || read == unknownLayer {
			continue
		}
		inner := written
		if written.holds(read) {
			inner = read
		}
		atSrc, atDst := read.pathTo(inner), written.pathTo(inner)
		if mountAt(all, atSrc) != read.mount || mountAt(all, atDst) != written.mount {
			continue // another mount hides the region from the source or the destination
		}
		o := Overlap{Source: relative(src, atSrc), Destination: relative(dst, atDst), Mounted: true}
		if (written.layer || read.layer) && o.Source == o.Destination {
			continue // copying between a union mount and one of its branches changes nothing
		}
		if !isReadOnly(atDst) {
			found = append(found, o)
		}
	}
	return found
}

// pathTo returns the path at which inner is visible through r. r must contain inner.
func (r region) pathTo(inner region) string {
	return path.Join(r.visibleAt, strings.TrimPrefix(inner.path, r.path))
}

// relative returns the path of inner below outer, or "" if they are equal.
func relative(outer, inner string) string {
	return strings.TrimPrefix(strings.TrimPrefix(inner, outer), "/")
}

// mountAt returns the ID of the mount that contains a path, or would contain it once it is created.
func mountAt(all []Mount, name string) uint64 {
	for dir := name; ; dir = path.Dir(dir) {
		f, err := os.OpenFile(dir, unix.O_PATH, 0)
		if err == nil {
			id := IDOf(f)
			_ = f.Close() // nothing was written, so the error does not matter
			if id != 0 {
				return id
			}
		}
		if !errors.Is(err, fs.ErrNotExist) || dir == path.Dir(dir) {
			break
		}
	}
	m, _ := mountAbove(all, name)
	return m.ID
}

// isReadOnly reports whether a path exists on a read-only mount.
func isReadOnly(name string) bool {
	var s unix.Statfs_t
	return unix.Statfs(name, &s) == nil && s.Flags&unix.ST_RDONLY != 0
}
