//go:build integration && linux

package guides_test

import (
	"regexp"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestVerifyAndAudit(t *testing.T) {
	r := newReader(t, "verify-and-audit.md")
	r.useS3(servers.StartVersityGW(t), "archive")
	r.write("/data/photos/2019/a.jpg", "a")
	r.write("/data/photos/2019/b.jpg", "b")
	r.startNode()
	r.run(r.localize("brigade ctl add /data/photos s3://archive/photos --id photos && brigade ctl status photos --watch"))
	r.follow(
		step{
			command: "--repair",
			before:  func() { r.run("echo x | brigade rcat s3://archive/photos/2019/b.jpg") },
			after:   r.then("brigade cat s3://archive/photos/2019/b.jpg | cmp - /data/photos/2019/b.jpg"),
		},
		step{command: "-o photos.csv", after: func(output string) {
			r.replace("79b940456be538d9ae267b187ad6a23f", regexp.MustCompile(`\b[0-9a-f]{32}\b`).FindString(output))
		}},
		step{command: "ctl why", after: r.prints("2019/a.jpg")},
	)
}
