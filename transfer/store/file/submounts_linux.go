package file

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store/mountinfo"
)

// submountsOf returns the store.Identity.Submounts of the directory root, which is in the mount home.
// Only a network file system is described in the same way on every machine. Any other is tied to boot,
// the ID of the running system.
func submountsOf(all []mountinfo.Mount, home mountinfo.Mount, root, boot string) string {
	visible := map[string]string{}
	for _, m := range all {
		below, isBelow := strings.CutPrefix(m.Point, strings.TrimSuffix(root, "/")+"/")
		switch {
		case !isBelow, below == "", isMountedOnDemand(all, home, m):
		case mountinfo.IsNetwork(m.Type, m.Source):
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
func isMountedOnDemand(all []mountinfo.Mount, home, m mountinfo.Mount) bool {
	// The NFS client mounts each of the server's file systems when it crosses into it.
	crossed := m.Type == home.Type && path.Clean(m.Source) == path.Join(home.Source, strings.TrimPrefix(m.Point, home.Point))
	if crossed && mountinfo.IsNetwork(m.Type, m.Source) {
		return true
	}
	return slices.ContainsFunc(all, func(trigger mountinfo.Mount) bool {
		belowHome := strings.HasPrefix(trigger.Point, strings.TrimSuffix(home.Point, "/")+"/")
		return trigger.Type == "autofs" && belowHome && strings.HasPrefix(m.Point+"/", trigger.Point+"/")
	})
}
