//go:build integration && linux

package guides_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestScheduling(t *testing.T) {
	r := newReader(t, "scheduling.md")
	minio, other := servers.StartMinIO(t), servers.StartVersityGW(t)
	r.useS3(minio, "archive")
	r.addRemote("old", minio)
	r.addRemote("new", other)
	r.writeOld("/data/photos/a.jpg", "photos/b.jpg")
	now := time.Now().UTC()
	r.replace("22:00-06:00", now.Add(-time.Hour).Format("15:04-")+now.Add(time.Hour).Format("15:04"))
	r.startNode()
	r.run("export " + binary.PatientStop)
	r.follow(
		step{command: "--every", until: hasPrinted("next pass"), after: r.holds("s3://archive/data", "photos/a.jpg")},
		step{command: "backup --watch", until: hasPrinted("in sync"), after: r.holds("backup", "b.jpg")},
		step{command: "--all-buckets", until: hasPrinted("in sync"), after: r.holds("new:archive/data", "photos/a.jpg")},
		step{command: "mirror --watch", until: hasPrinted("in sync"), after: r.holds("mirror", "b.jpg")},
		step{command: "watch=true", after: func(string) {
			r.write("/data/photos/c.jpg", "new")
			r.waitFor("the copy of a new file", func() bool { return r.succeeds("brigade cat s3://archive/photos/c.jpg") })
		}},
	)
	r.write("sides.yaml", r.localize("source: {url: /data/photos}\ndestination: {url: /mnt/photos}\n"))
	r.saveBlock("keys.yaml", "stop_after:")
	r.run("cat sides.yaml keys.yaml >job.yaml && brigade ctl add job.yaml --id keys")
}
