package scheduler

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// missingOn adds the names of the nodes that have reported a missing directory to their reason. It
// changes no other reason, and none outside a cluster.
func (c *LeaderConfig) missingOn(reason string, nodes ...string) string {
	if c.Node == "" || c.Standalone || !reasoncode.IsMissingDirectory(reason) {
		return reason
	}
	names := make([]string, len(nodes))
	for i, node := range nodes {
		names[i] = c.nodeName(node)
	}
	slices.Sort(names)
	text := strings.Join(names[:min(len(names), maxNamedNodes)], ", ")
	if len(names) > maxNamedNodes {
		text += fmt.Sprintf(" (+%d)", len(names)-maxNamedNodes)
	}
	return reasoncode.MissingOn(reason, text)
}

// missingReason returns the reason of a job for which all nodes have reported the same missing
// directory. The caller must hold mu.
func (pt *preflightTracker) missingReason(job *fsm.Job, reasons []Eligibility) string {
	checked := make([]string, len(reasons))
	for i, e := range reasons {
		checked[i] = e.Node
	}
	reason := pt.cfg.missingOn(reasons[0].Reason, checked...)
	origin := job.Origin
	switch {
	case origin == nil, origin.Node == "", slices.Contains(checked, origin.Node):
	case pt.cfg.Departed != nil && pt.cfg.Departed(origin.Node):
	case pt.sessions.absent(origin.Node): // The submitting node is the most likely one to have the directory.
		reason += fmt.Sprintf("; %s was down or not accepting work, so it was not checked", pt.cfg.nodeName(origin.Node))
	}
	return reason
}
