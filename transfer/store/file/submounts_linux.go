package file

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// submountsOf returns the mount.Identity.Submounts of the directory root, which is in the mount home.
// Only a network file system is described in the same way on every machine. Any other is tied to boot,
// the ID of the running system.
func submountsOf(all []mount.Mount, home mount.Mount, root, boot string) string {
	visible := map[string]string{}
	for _, m := range all {
		below, isBelow := strings.CutPrefix(m.Point, strings.TrimSuffix(root, "/")+"/")
		switch {
		case !isBelow, below == "", isMountedOnDemand(all, home, m):
		case mount.IsNetwork(m.Type, m.Source):
			visible[below] = fmt.Sprintf("%q %q", m.Source, m.Root)
		default:
			visible[below] = fmt.Sprintf("%s/%s %q", boot, m.Device, m.Root)
		}
	}
	sum := sha256.New()
	for _, below := range slices.Sorted(maps.Keys(visible)) {
		fmt.Fprintf(sum, "%q %s\n", below, visible[below])
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// isMountedOnDemand reports whether m, which is below home, appears when a process first enters it. The
// mount tables of two machines then differ although they see the same files.
func isMountedOnDemand(all []mount.Mount, home, m mount.Mount) bool {
	if isCrossed(home, m) {
		return true
	}
	return slices.ContainsFunc(all, func(trigger mount.Mount) bool {
		belowHome := strings.HasPrefix(trigger.Point, strings.TrimSuffix(home.Point, "/")+"/")
		return trigger.Type == "autofs" && belowHome && strings.HasPrefix(m.Point+"/", trigger.Point+"/")
	})
}

// isCrossed reports whether m is a file system of home's server, at its own place within home's export. The NFS
// client mounts such a child export when it crosses into it.
func isCrossed(home, m mount.Mount) bool {
	inPlace := path.Clean(m.Source) == path.Join(home.Source, strings.TrimPrefix(m.Point, home.Point))
	return m.Type == home.Type && inPlace && mount.IsNetwork(m.Type, m.Source)
}

// isChildExport is like isCrossed, for the IDs of the mounts.
func isChildExport(home, child uint64) bool {
	outer, hasOuter := mount.Find(home)
	inner, hasInner := mount.Find(child)
	return hasOuter && hasInner && isCrossed(outer, inner)
}
