package test

import (
	"slices"
	"testing"
)

// commandImports says which packages of this module the packages of the commands may import. What is not here may import whatever is
// below cmd.
func commandImports() map[string][]string {
	const term, job = "cmd/internal/term", "internal/job"
	return map[string][]string{
		term:                      nil,
		"internal/deploy/sshhost": nil,
		"internal/snapshot":       nil,
		// The client asks nodes. What needs the engine on this machine is handed to it as a ctl.Local.
		"cmd/internal/ctl": {
			"api", "api/client", "api/settings", "internal/change", "conf", "fsm", "transfer/record", term, job, "cmd/internal/cli", "internal/render",
			"internal/snapshot", "internal/doubt",
			"internal/job/audit", "internal/job/export", "internal/job/report", "internal/jobstatus", "internal/remote", "internal/remote/probe",
			"internal/job/leftbehind", "internal/job/migration", "internal/job/switchover", "cmd/internal/switchwith",
		},
	}
}

// applicationLayers lists the packages under cmd and internal from the bottom up. A package may
// import only packages of the layers before its own, and the leaves.
func applicationLayers() [][]string {
	return [][]string{
		{"internal/logging", "internal/change", "internal/schedule", "internal/throughput"},

		{"internal/change/files", "internal/change/minio", "internal/change/sqs", "internal/node/metrics"},

		{"internal/job/leftbehind"},

		{"internal/doubt"},

		{"internal/job/migration"},

		{"internal/jobstatus"},

		{"internal/job/inventory", "internal/job/switchover"},

		{"internal/machine", "internal/snapshot", "internal/job/audit", "internal/job/ledger",
			"internal/job/bucketsetup/setting", "internal/job/selection"},

		{"internal/job/moved", "internal/job/destinations"},

		{"internal/job/survey", "internal/job/users"},

		{"internal/job/conditional"},

		{"internal/conformance", "internal/job/bucketsetup", "internal/remote", "internal/replica", "internal/deploy/sshhost"},

		{"internal/job", "internal/remote/foreign", "internal/remote/probe"},

		{"internal/deploy", "internal/backup", "internal/job/report", "internal/job/export", "internal/job/plan", "internal/job/browse",
			"internal/job/gatecheck"},

		{"internal/job/localrun"},

		{"internal/node/peers"},

		{"internal/node/remoteservice"},

		{"internal/node/nodekeys", "internal/node/rates", "internal/node/records"},

		{"internal/node/samefiles"},

		{"internal/node/jobservice", "internal/node/notices"},

		{"internal/node"},

		{"internal/oldtools"},

		{"cmd/internal/term", "internal/render"},

		{"cmd/internal/cli", "cmd/internal/switchwith", "internal/render/plantext"},

		{"cmd/internal/compat", "cmd/internal/localcmd", "cmd/internal/ctl", "cmd/internal/deploycmd", "cmd/internal/nodecmd", "cmd/internal/remotecmd",
			"cmd/internal/oldtoolscmd"},

		{"cmd/internal/tree"},

		{"cmd/brigade", "cmd/internal/tree/treetest", "cmd/internal/tree/allocs"},
	}
}

func TestCommandsDependDownwards(t *testing.T) {
	rank := map[string]int{}
	for i, layer := range applicationLayers() {
		for _, name := range layer {
			rank[name] = i
		}
	}
	for _, p := range packages(t) {
		if !withinAny(p.name(), "cmd", "internal") || isLeaf(p.name()) || len(p.GoFiles) == 0 {
			continue
		}
		mine, known := rank[p.name()]
		if !known {
			t.Errorf("%s has no place among the packages of the commands: give it one here", p.name())
			continue
		}
		allowed, bounded := commandImports()[p.name()]
		for _, imported := range p.ours() {
			if below, command := rank[imported]; command && below >= mine {
				t.Errorf("%s imports %s, which is not below it", p.name(), imported)
			}
			if bounded && !isLeaf(imported) && !slices.Contains(allowed, imported) {
				t.Errorf("%s imports %s; allowed: %v", p.name(), imported, allowed)
			}
		}
	}
}
