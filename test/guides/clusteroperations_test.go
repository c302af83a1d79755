//go:build integration && linux

package guides_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestClusterOperations(t *testing.T) {
	r := newReader(t, "cluster-operations.md")
	server := servers.StartVersityGW(t)
	r.useS3(server, "archive")
	r.write("/srv/photos/a.jpg", "a")
	r.write("/mnt/nas/b.txt", "b")
	r.write("editor.sh", `echo 'limits: {bandwidth: 9M}' >>"$1"`)
	r.export("VISUAL", "sh "+r.path("editor.sh"))
	r.export("TOKEN", "session")
	r.export("AK", server.AccessKey)
	r.export("SK", server.SecretKey)
	first := r.createCluster("n1")
	r.inviteMachine(first, "n4")
	r.inviteMachine(first, "n2")
	r.follow(
		step{command: "--watch", after: r.then("brigade cat s3://archive/photos/a.jpg | cmp - /srv/photos/a.jpg")},
		step{command: "ctl edit photos", after: r.then("brigade ctl look photos | grep 'bandwidth: 9'")},
		step{command: "bandwidth=50M", after: r.then("brigade ctl look photos | grep 'bandwidth: 50'")},
		step{command: "bandwidth=", after: r.then("! brigade ctl look photos | grep bandwidth")},
		step{command: "env:TOKEN", after: r.then("brigade ctl look photos | grep session_token")},
		step{command: "--ip n2", after: r.prints("n2")},
		step{command: "--label", background: true, until: r.nodeIsReady},
		step{command: "--id nas", after: r.then("brigade ctl status nas --watch && brigade rm --yes s3://archive/nas/b.txt")},
		// The job could not finish if its placement still required the label, which n4 lacks.
		step{command: "redo nas", after: r.then("brigade ctl status nas --watch && brigade cat s3://archive/nas/b.txt")},
	)
}
