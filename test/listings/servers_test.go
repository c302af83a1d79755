//go:build integration

package listings_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/sink"
)

type starter func(testing.TB) *servers.S3Server

func TestEveryObjectIsFound(t *testing.T) {
	starters := map[string]starter{"MinIO with two sets": servers.StartMinIOWithSets}
	if needs.Nightly {
		starters["MinIO"], starters["Garage"] = servers.StartMinIO, servers.StartGarage
		starters["MinIO of 2023"] = func(t testing.TB) *servers.S3Server { return servers.StartOldMinIO(t, servers.MinIO2023) }
		starters["Ceph"], starters["Swift"] = servers.StartCeph, servers.StartSwift
		starters["SeaweedFS"], starters["rclone"] = servers.StartSeaweedFS, servers.StartRcloneServe
		starters["versitygw"] = servers.StartVersityGW
	}
	for name, start := range starters {
		t.Run(name, func(t *testing.T) { play(t, start(t)) })
	}
}

func TestEveryObjectIsFoundIfStartingAfterAKeyIsBroken(t *testing.T) {
	for name, fault := range map[string]faults.StartFault{"ends early": faults.EndsEarly, "skips keys": faults.SkipsKeys} {
		for _, minio := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, called MinIO: %v", name, minio), func(t *testing.T) {
				front := httptest.NewServer(fault.Wrap(sink.New(sink.Options{Keep: 1 << 20, MinIO: minio})))
				t.Cleanup(front.Close)
				s := newScene(t, &servers.S3Server{URL: front.URL, AccessKey: "access", SecretKey: "secret", Region: "us-east-1"})
				s.download()
				s.downloadWithKills()
				s.list()
				if !minio { // For such a server, only a source has a second witness in every listing.
					s.syncAfterRename()
				}
			})
		}
	}
}

// scene is a server that has a tree below the prefix "in/".
type scene struct {
	operator
	tree
	server *servers.S3Server
	client *account.Client
}

func newScene(t *testing.T, server *servers.S3Server) scene {
	t.Helper()
	s := scene{newOperator(t, server.URL, server.AccessKey, server.SecretKey, server.Region), newTree(t), server, account.New(server)}
	must(t, s.client.CreateBucket(t.Context(), bucket, account.Unversioned))
	s.put(t, s.client, "in/")
	return s
}

func play(t *testing.T, server *servers.S3Server) {
	s := newScene(t, server)
	s.download()
	s.downloadWithKills()
	s.list()
	s.downloadThroughNodes()
	s.syncAfterRename()
	s.run("rm", "-r", "--yes", "--max-delete", "unlimited", "st:bkt/in")
	wantObjects(t, s.client, "in/", s.keys, false)
}

func (s scene) download() {
	s.run("copy", "st:bkt/in", s.path("out"))
	wantKeys(s.t, "the download", filesIn(s.path("out")), s.keys)
}

func (s scene) downloadWithKills() {
	args := []string{"copy", "st:bkt/in", s.path("killed"), "--set", "task.objects=300"}
	for _, files := range []int{len(s.keys) / 3, 2 * len(s.keys) / 3} {
		process := s.start(args...)
		await(s.t, "files", func() bool { return !process.Running() || len(filesIn(s.path("killed"))) >= files })
		process.Kill()
	}
	s.run(args...)
	wantKeys(s.t, "the resumed download", filesIn(s.path("killed")), s.keys)
}

func (s scene) list() {
	wantKeys(s.t, "the output of ls", strings.Split(strings.TrimSpace(s.run("ls", "st:bkt/in")), "\n"), s.keys)
}

// downloadThroughNodes kills one node in the middle.
func (s scene) downloadThroughNodes() {
	o, nodes := s.startCluster()
	o.run("ctl", "remote", "add", "st", "--endpoint", s.server.URL, "--region", s.server.Region,
		"--access-key", "env:AK", "--secret-key", "env:SK")
	o.run("ctl", "add", "st:bkt/in", s.path("cluster"), "--id", "j", "--set", "task.objects=300", "--yes")
	await(s.t, "files", func() bool { return len(filesIn(s.path("cluster"))) >= len(s.keys)/4 })
	nodes[len(nodes)-1].Kill()
	o.awaitJob("j")
	wantKeys(s.t, "the cluster's download", filesIn(s.path("cluster")), s.keys)
	for _, node := range nodes {
		node.Kill()
	}
}

// syncAfterRename makes the tree in the bucket a destination, whose last keys have become extra.
func (s scene) syncAfterRename() {
	s.write(s.t, s.path("files"))
	s.run("copy", s.path("files"), "st:bkt/up")
	aged := time.Now().Add(3 * time.Second) // A sync leaves the objects of this and the previous second.
	wantObjects(s.t, s.client, "up/", s.keys, true)
	await(s.t, "the copies to age", func() bool { return time.Now().After(aged) })

	must(s.t, os.Rename(s.path("files/"+s.small), s.path("files/"+s.small+"-2026")))
	var renamed []string
	for _, key := range s.keys {
		if name, found := strings.CutPrefix(key, s.small+"/"); found {
			renamed = append(renamed, name)
		}
	}
	s.run("sync", "--max-delete", "unlimited", s.path("files"), "st:bkt/up")
	wantObjects(s.t, s.client, "up/"+s.small+"-2026/", renamed, true)
	wantObjects(s.t, s.client, "up/"+s.small+"/", renamed, false)
}
