//go:build integration && linux

package guides_test

import "testing"

func TestBackupAndRestore(t *testing.T) {
	r := newReader(t, "backup-and-restore.md")
	r.write("/data/photos/a.jpg", "a")
	old := r.createCluster("old")
	r.run(r.localize("brigade ctl add /data/photos/ /backup/photos/ --id photos --every 24h"))
	r.waitFor("the first pass", func() bool { return r.succeeds("brigade ctl status photos --json | grep '\"state\":\"waiting\"'") })

	first, second := r.newMachine("first"), r.newMachine("second")
	first.data = r.path("/srv/brigade")
	r.replace(first.data+" --cluster-key-file cluster.key --join 10.0.0.1",
		second.data+" --cluster-key-file cluster.key --join "+first.gossip())
	r.follow(
		step{command: "raft restore", before: func() {
			r.run("brigade node stop && install -m 600 " + old.data + "/managed.key cluster.key")
			r.sitAt(first)
		}},
		step{command: "node start", background: true, until: r.nodeIsReady},
		step{command: "--join", before: func() { r.sitAt(second) }, background: true, until: r.nodeIsReady},
		step{command: "--machine", before: func() {
			r.sitAt(first)
			r.awaitAlive("second")
		}},
		step{command: "ctl status", after: r.prints("photos", "paused")},
		step{command: "raft inspect monday.snap", after: r.prints("term", "index"), before: func() {
			r.run("brigade node stop --data " + second.data + " && brigade node stop")
		}},
		step{command: "raft inspect --data", after: r.prints("term", "index")},
		step{command: "raft recover", after: func(string) {
			r.startAt(first, "")
			r.run("brigade ctl status photos")
		}},
	)
}
