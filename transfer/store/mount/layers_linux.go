package mount

import (
	"os"
	"path"
	"path/filepath"
	"strings"
)

// unknownLayer represents an underlying directory that cannot be identified, for example because it
// was mounted by a relative path.
var unknownLayer = region{system: "?", path: "?"}

// maxLayers is the maximum depth of stacked file systems to resolve.
const maxLayers = 8

// layersOf returns the directories that underlie the given directory, if its file system or one
// mounted below it is stacked on other directories, as overlayfs, mergerfs and bindfs are. If the
// argument written is true, it returns only the writable layers.
func layersOf(all []Mount, dir Dir, written bool) (found []region) {
	for _, m := range Visible(all, dir) {
		found = append(found, lowerLayers(all, m, dir.pathIn(m), written, maxLayers)...)
	}
	return found
}

// lowerLayers returns the directories that underlie the given path within mount m.
func lowerLayers(all []Mount, m Mount, below string, written bool, depth int) (found []region) {
	if depth == 0 {
		return []region{unknownLayer}
	}
	for _, layer := range layerNames(m, written) {
		if !strings.HasPrefix(layer, "/") {
			found = append(found, unknownLayer) // relative to an unknown working directory
			continue
		}
		real, err := filepath.EvalSymlinks(layer)
		if info, statErr := os.Stat(layer); err != nil || statErr != nil || !info.IsDir() {
			// This is a device, or a directory that this process cannot see, such as a layer of a
			// container's root.
			continue
		}
		folder := path.Join(real, m.Root, below)
		under, ok := mountAbove(all, real)
		if !ok {
			continue
		}
		rest := strings.TrimPrefix(folder, strings.TrimSuffix(under.Point, "/"))
		found = append(found, regionOf(under, rest))
		found = append(found, lowerLayers(all, under, rest, written, depth-1)...)
	}
	for i := range found {
		if r := &found[i]; *r != unknownLayer {
			r.visibleAt, r.mount, r.layer = path.Join(m.Point, below), m.ID, true
		}
	}
	return found
}

// layerNames returns the directories that the mount table lists as a file system's layers.
func layerNames(m Mount, written bool) (names []string) {
	if m.Type != "overlay" {
		// "//" introduces an SMB server
		if strings.HasPrefix(m.Source, "/") && !strings.HasPrefix(m.Source, "//") {
			return strings.Split(m.Source, ":")
		}
		return nil
	}
	for option := range strings.SplitSeq(m.Options, ",") {
		name, value, _ := strings.Cut(option, "=")
		switch {
		case name == "upperdir":
			names = append(names, value)
		case !written && strings.HasPrefix(name, "lowerdir"):
			for layer := range strings.SplitSeq(value, ":") {
				if layer != "" { // "::" precedes data-only layers
					names = append(names, layer)
				}
			}
		}
	}
	return names
}

// mountAbove returns the mount that contains a resolved path. It picks the deepest mount point and,
// if several mounts share it, the most recent.
func mountAbove(all []Mount, name string) (found Mount, ok bool) {
	for _, m := range all {
		point := strings.TrimSuffix(m.Point, "/") + "/"
		if strings.HasPrefix(name+"/", point) && (!ok || len(m.Point) >= len(found.Point)) {
			found, ok = m, true
		}
	}
	return found, ok
}
