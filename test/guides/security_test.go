//go:build integration && linux

package guides_test

import (
	"regexp"
	"testing"
)

var clusterKeyID = regexp.MustCompile(`\b[0-9a-f]{16}\b`)

// TestSecurity uses a cluster that was formed by invitation, and then one with a key file, because
// the guide rotates the key of each kind.
func TestSecurity(t *testing.T) {
	r := newReader(t, "security.md")
	invited := r.createCluster("invited")
	// The port stays on loopback, where TLS is not the default.
	r.replace("--http 0.0.0.0", "--http-tls always")
	r.replace("10.0.0.1:7460", "https://"+invited.ports.Addr())
	r.replace("node2:/etc", r.path("/node2/etc"))

	startWithKeyFile := func() {
		r.run(r.localize("mkdir -p /etc/brigade node2:/etc/brigade && brigade keygen /etc/brigade/cluster.key"))
		r.run(r.localize("cp -p /etc/brigade/cluster.key node2:/etc/brigade"))
		r.replace("OLD-ID", clusterKeyID.FindString(r.run(r.localize("brigade keygen --show /etc/brigade/cluster.key"))))
		first := r.newMachine("node1")
		r.startAt(first, r.localize("--cluster-key-file /etc/brigade/cluster.key"))
		r.startAt(r.newMachine("node2"), r.localize("--cluster-key-file node2:/etc/brigade/cluster.key --join "+first.gossip()))
		r.sitAt(first)
		r.awaitAlive("node2")
	}
	r.follow(
		step{command: "node start", background: true, until: r.nodeIsReady},
		step{command: "token list", after: r.prints("alice")},
		step{command: "token rm", after: r.then("! brigade ctl --addr 10.0.0.1:7460 --token-file alice.token status")},
		step{command: "--new --finish", after: r.then(`ls "$BRIGADE_DATA"/retired-*.key`)},
		step{command: "keygen --add", before: startWithKeyFile},
		step{command: "keygen --remove", after: func(string) {
			r.run("brigade node stop")
			r.start("brigade node start", inBackground).await("the node was ready with the new key", r.nodeIsReady)
		}},
	)
}
