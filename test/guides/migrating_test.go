//go:build integration && linux

package guides_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMigrateANAS(t *testing.T) {
	r := newReader(t, "migrate-a-nas.md")
	r.writeOld("/mnt/old/docs/a.txt", "/mnt/old/.snapshot/hourly/a.txt", "/mnt/old-home/ann/b.txt")
	r.run(r.localize("mkdir /mnt/new /mnt/new-home && ln -s a.txt /mnt/old/docs/link"))
	r.startNode()
	r.follow(
		step{command: "brigade migrate", answers: confirms(1)},
		step{command: "--exclude", answers: confirms(1)},
		step{command: "--concurrency", answers: confirms(1)},
		step{command: "--final", answers: confirms(1), after: r.then("brigade verify-report migration.html")},
		step{command: "ctl cutover", after: r.holds("/mnt/new-home", "ann/b.txt")},
		step{command: "file-server.conf", skip: "test/nas runs it under systemd"},
		step{command: "systemctl", skip: "test/nas runs it under systemd"},
		step{command: "brigade copy", after: r.then("test -L /mnt/spare/docs/link && diff -r /mnt/old /mnt/spare")},
	)
}

func TestMigrateAServer(t *testing.T) {
	r := newReader(t, "migrate-a-server.md")
	oldServer, newServer := servers.StartMinIO(t), servers.StartVersityGW(t)
	source := account.New(oldServer)
	must(t, source.CreateBucket(t.Context(), "photos", account.Enabled))
	r.put(source, "photos/a.jpg", "photos/a.jpg", "photos/b.jpg")
	r.exportKeys("OLD", oldServer)
	r.exportKeys("NEW", newServer)
	r.startNode()
	r.follow(
		step{command: "brigade migrate", answers: confirms(1), after: r.holds("new:photos", "a.jpg", "b.jpg")},
		step{command: "--final", answers: confirms(1)},
		// The section is an alternative to the steps above, so ctl add asks about their copies.
		step{command: "ctl add", answers: confirms(1)},
		step{command: "ctl cutover", answers: confirms(2), after: r.then("brigade verify-report server-cutover.csv")},
	)
}

func TestCutover(t *testing.T) {
	r := newReader(t, "cutover.md")
	server := servers.StartMinIO(t)
	client := r.useS3(server)
	for _, job := range []string{"photos", "logs"} {
		r.createBuckets(server, "old-"+job, "new-"+job)
		r.put(client, "old-"+job+"/a")
		r.write(job+".yaml", "id: "+job+"\nsource: {url: s3://old-"+job+"}\ndestination: {url: s3://new-"+job+"}\n")
	}
	r.startNode()
	r.follow(
		step{command: "ctl report", after: func(string) { r.put(client, "old-photos/last") }},
		step{command: "ctl cutover", answers: confirms(2), after: r.holds("s3://new-photos", "a", "last")},
		step{command: "photos-late", before: func() { r.put(client, "old-photos/late") }},
		step{command: "ctl status", after: r.holds("s3://new-photos", "a", "last", "late")},
		step{command: "--step switched", after: r.holds("s3://new-logs", "a")},
	)
}
