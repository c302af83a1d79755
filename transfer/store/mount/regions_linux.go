package mount

import (
	"iter"
	"path"
	"slices"
	"strings"
)

// region is a subtree of a file system, independent of where it is mounted.
type region struct {
	system, path string
	address      string // that of an NFS server, whose name is in system; "" for other file systems

	visibleAt string // the path at which this process reaches the region
	mount     uint64 // the ID of the mount that holds visibleAt
	layer     bool   // the mount is a union or FUSE file system built on top of the region
}

// holds reports whether b is inside r.
func (r region) holds(b region) bool {
	oneAddress := r.address != "" && r.address == b.address
	return (r.system == b.system || oneAddress) && isWithin(b.path, r.path)
}

// mayOverlap reports whether one of the two regions contains the other, or is unknown.
func (r region) mayOverlap(b region) bool {
	if r == unknownLayer || b == unknownLayer {
		return true
	}
	return r.holds(b) || b.holds(r)
}

// isWithin reports whether name is the directory dir, or is below it.
func isWithin(name, dir string) bool {
	return strings.HasPrefix(strings.TrimSuffix(name, "/")+"/", strings.TrimSuffix(dir, "/")+"/")
}

// regionOf returns the region at the given path within mount m. NFS regions are identified by
// server and export, because two mounts of one server may have different device numbers.
func regionOf(m Mount, below string) region {
	r := region{system: m.Device, path: path.Join(m.Root, below), visibleAt: path.Join(m.Point, below), mount: m.ID}
	host, export, ok := strings.Cut(m.Source, ":/")
	if !ok || !IsNFS(m.Type) {
		return r
	}
	r.system, r.path = host, path.Join("/", export, m.Root, below)
	if isLoopback(m.Source) { // Each tunnel has a port of its own.
		port, _ := m.Option("port")
		r.system += ":" + port
	} else {
		r.address, _ = m.Option("addr")
	}
	return r
}

// regionsOf returns the regions that are visible in a directory: its own subtree, and those mounted
// below it.
func regionsOf(all []Mount, dir Dir) (found []region) {
	for _, m := range Visible(all, dir) {
		found = append(found, regionOf(m, dir.pathIn(m)))
	}
	return found
}

// Dir is a directory's resolved path, together with the ID of the mount that contains it.
type Dir struct {
	Mount uint64
	Path  string
}

// CompareTrees reports whether deleting a file below the directory to may also remove it from the directory from.
// all is the mount table.
func CompareTrees(all []Mount, to, from Dir) (Result, Reason) {
	hidden := false
	for written, read := range sharedRegions(all, to, from) {
		if written != unknownLayer && read != unknownLayer {
			return Same, OneTree
		}
		hidden = true
	}
	switch {
	case hidden:
		return Unknown, HiddenLayer
	case mayBeServed(all, to), mayBeServed(all, from):
		return Unknown, OtherName
	}
	return Different, OtherTree
}

// mayBeServed reports whether a server may supply files below a directory. It may have them from anywhere.
func mayBeServed(all []Mount, dir Dir) bool {
	return slices.ContainsFunc(Visible(all, dir), func(m Mount) bool { return !IsLocal(m.Type) && !m.IsOnOwnDevice() })
}

// Visible returns the mount that contains a directory, and those below it.
func Visible(all []Mount, dir Dir) []Mount {
	return slices.DeleteFunc(slices.Clone(all), func(m Mount) bool {
		return m.ID != dir.Mount && !strings.HasPrefix(m.Point, strings.TrimSuffix(dir.Path, "/")+"/")
	})
}

// pathIn returns the path of the directory within m, or "" if m is mounted below the directory.
func (dir Dir) pathIn(m Mount) string {
	if m.ID != dir.Mount {
		return ""
	}
	return strings.TrimPrefix(dir.Path, strings.TrimSuffix(m.Point, "/"))
}

// sharedRegions yields the pairs of regions that may overlap. In each pair, one region is written
// through the destination directory (to) and the other is read through the source directory (from).
func sharedRegions(all []Mount, to, from Dir) iter.Seq2[region, region] {
	written := append(regionsOf(all, to), layersOf(all, to, true)...)
	read := append(regionsOf(all, from), layersOf(all, from, false)...)
	return func(yield func(written, read region) bool) {
		for _, a := range written {
			for _, b := range read {
				if a.mayOverlap(b) && !yield(a, b) {
					return
				}
			}
		}
	}
}
