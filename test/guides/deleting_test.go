//go:build integration && linux

package guides_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestSyncAndDelete(t *testing.T) {
	r := newReader(t, "sync-and-delete.md")
	server := servers.StartVersityGW(t)
	client := r.useS3(server, "archive", "replica")
	r.writeOld("/data/photos/2019/a.jpg")
	r.putOld(server, "archive/photos/gone.jpg", "archive/notes.txt", "archive/logs/old.log", "archive/tmp/scratch")
	must(t, client.CreateBucket(t.Context(), "photos", account.Enabled))
	r.put(client, "photos/before.jpg")
	r.replace("2026-01-31T12:00:00Z", account.PointInTime().Format(time.RFC3339Nano))
	r.put(client, "photos/after.jpg")
	must(t, client.Delete(t.Context(), "photos", "before.jpg", ""))
	r.follow(
		step{command: "--dry-run", after: r.holds("s3://archive/photos", "gone.jpg")},
		step{command: "--max-delete 500", answers: confirms(1), after: r.holds("s3://archive/photos", "2019/a.jpg")},
		step{command: "notes.txt", answers: confirms(1)},
		step{command: "rm -r", answers: confirms(1), after: r.holds("s3://archive", "logs/old.log", "photos/2019/a.jpg")},
		step{
			command: "--backup-dir",
			before:  func() { r.write("/data/photos/2019/a.jpg", "the damage") },
			after: func(output string) {
				r.replace("brigade-20260301T020000Z-5f3a9c01", regexp.MustCompile(`brigade-\d{8}T\w+-\w+`).FindString(output))
			},
		},
		step{command: "--compare always", after: r.then("brigade cat s3://archive/photos/2019/a.jpg | grep -x a.jpg")},
		step{command: "/mnt/recovered/", after: r.holds("/mnt/recovered", "before.jpg")},
		step{command: "s3://replica/", after: r.holds("s3://replica")},
	)
}

func TestMoving(t *testing.T) {
	r := newReader(t, "moving.md")
	server := servers.StartVersityGW(t)
	client := r.useS3(server, "archive", "logs")
	r.writeOld("/srv/uploads/monday/a.csv")
	r.putOld(server, "logs/old.log")
	r.put(client, "logs/tagged.log")
	server.Tag(t, "logs", "tagged.log", "team", "red")
	r.startNode()
	r.run("export " + binary.PatientStop)
	isMoved := func(name string) bool {
		_, err := os.Stat(r.path("/srv/uploads/" + name))
		return os.IsNotExist(err)
	}
	r.follow(
		step{command: "--dry-run", after: r.holds("s3://archive")},
		step{command: "--prune-dirs", answers: confirms(1), after: r.then("test ! -e /srv/uploads/monday")},
		step{
			command: "--watch",
			before:  func() { r.writeOld("/srv/uploads/b.csv", "/srv/uploads/c.part") },
			until:   func(output string) bool { return isMoved("b.csv") && strings.Contains(output, "in sync") },
			after:   r.holds("/srv/uploads", "c.part"),
		},
		step{command: "--every", until: hasPrinted("next pass"), after: r.holds("s3://logs", "tagged.log")},
		step{command: "--accept-loss", after: r.holds("s3://logs")},
		step{command: "ctl add", after: func(string) {
			r.waitFor("the move of the last file", func() bool { return isMoved("c.part") })
		}},
	)
}
