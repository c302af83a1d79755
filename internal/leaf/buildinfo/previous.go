package buildinfo

import (
	"fmt"
	"strings"

	"golang.org/x/mod/semver"
)

// Previous is the oldest release whose nodes can run in one cluster with this version's.
const Previous = "0.11.0"

// IsTooOld reports whether a node's version precedes Previous. A version that cannot be parsed
// belongs to no release, so the result is false, and the node's feature level decides when it joins.
func IsTooOld(version string) bool {
	return semver.IsValid("v"+version) && semver.Compare("v"+version, "v"+Previous) < 0
}

// OldNode is a running node for whose version IsTooOld is true.
type OldNode struct {
	Name    string // its name or address
	Version string
}

// CheckRollingUpgrade returns an error that names the nodes and the ways to upgrade them, or nil if
// there are none.
func CheckRollingUpgrade(nodes []OldNode) error {
	if len(nodes) == 0 {
		return nil
	}
	const maxNamed = 5
	var names []string
	for _, n := range nodes[:min(len(nodes), maxNamed)] {
		names = append(names, n.Name+" runs "+n.Version)
	}
	if len(nodes) > maxNamed {
		names = append(names, "...")
	}
	return fmt.Errorf("a rolling upgrade must start from release %s, but other nodes are too old (%s); "+
		"stop all nodes before you start the first with this version, or upgrade the cluster to %s first",
		Previous, strings.Join(names, ", "), Previous)
}
