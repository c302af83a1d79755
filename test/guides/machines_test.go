//go:build integration && linux

package guides_test

import (
	"regexp"
	"testing"
)

var invitationToken = regexp.MustCompile(`(?m)^\S{40,}$`)

func TestMachines(t *testing.T) {
	r := newReader(t, "machines.md")
	first, added, spot := r.createCluster("first"), r.newMachine("added"), r.newMachine("spot")
	r.replace("10.0.0.1", first.gossip())
	pasteToken := func(output string) { r.export("BRIGADE_INVITATION", invitationToken.FindString(output)) }
	r.follow(
		step{command: "node invite", after: pasteToken},
		step{command: "--join", before: func() { r.sitAt(added) }, background: true, until: r.nodeIsReady},
		step{command: "--machine", before: func() { r.awaitAlive("added") }, after: r.prints("first", "added")},
		step{command: "node start", before: func() { r.run("unset BRIGADE_INVITATION") }, background: true, until: r.nodeIsReady},
		step{command: "node leave", after: func(string) {
			r.sitAt(first)
			r.waitFor("the node to leave", func() bool { return r.succeeds("brigade ctl status --machine | grep 'added.* left '") })
		}},
		step{command: "invite --worker", after: pasteToken},
		step{command: "--worker", before: func() { r.sitAt(spot) }, background: true, until: r.nodeIsReady, after: func(string) {
			r.sitAt(first)
			r.awaitAlive("spot")
			r.run("brigade ctl status --machine | grep 'spot.*temporary'")
		}},
		step{command: "> invitation", after: r.then("test -s invitation")},
		step{command: "helm upgrade", skip: "TestKubernetesGuide runs it against an API server"},
	)
}
