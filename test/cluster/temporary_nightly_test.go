//go:build integration && nightly

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestWorkersAreReclaimedTwice runs a copy, a move and a migration on three permanent nodes and six
// workers. All workers vanish twice, and a permanent node restarts in between.
func TestWorkersAreReclaimedTwice(t *testing.T) {
	parallel(t)
	const objects = 1000
	c, mail := newCluster(t, 3), servers.StartGoSMTP(t)
	c.useRealTime()
	c.start(t)
	first, copying, move := c.nodes[0], newJob(t), newJob(t)
	copying.id = "copy"
	copying.files(t, newRandom(t), objects)
	move.files(t, newRandom(t), objects)
	server, both, file := newProxiedMigration(t, objects)
	jobs := []*job{copying, move, server}
	c.sendBy(t, mail, "ops@test.local", "allow_move=on", "notify.node_dead=30s")
	workers := c.startWorkers(t, 6)
	const slowly = "--set=limits.requests=5" // The jobs would take minutes, however many nodes there are.
	first.must(t, "ctl", "add", copying.jobFile(t, 5), slowly, "--yes")
	first.must(t, "ctl", "add", move.jobFile(t, 5), slowly, "--move", "--set", "move.min_age=0s", "--yes")
	first.must(t, "ctl", "add", file, "--set=limits.requests=15", "--yes")
	workThenVanish := func() {
		c.waitBusy(t, workers)
		for _, j := range jobs {
			j.waitWrites(t, 50)
		}
		reclaim(t, workers)
		for _, j := range jobs {
			if d, ok := j.status(t, first); ok && d.State != "running" {
				t.Fatalf("job %s is %s when the workers vanish, want running", j.id, d.State)
			}
		}
	}
	workThenVanish()
	workers = c.startWorkers(t, 6)
	c.nodes[1].stop(t)
	c.nodes[1].start(t)
	c.waitWhole(t)
	workThenVanish()

	for _, j := range jobs {
		first.must(t, "ctl", "edit", j.id, "--set", "limits.requests=10000")
	}
	copying.finish(t, first)
	move.finish(t, first)
	if left := move.sourcesLeft(); left > 0 {
		t.Errorf("the move left %d source files, want none", left)
	}
	if d := server.ends(t, first); d.State != "succeeded" {
		t.Fatalf("the migration ended as %+v, want succeeded", d)
	}
	for _, j := range jobs {
		verifyReport(t, first, j.id)
	}
	if got := len(copying.reported(t, first)); got != objects {
		t.Errorf("the copy's report has %d records, want %d", got, objects)
	}
	for _, step := range []string{"wait", "stopped"} {
		first.must(t, "ctl", "cutover", server.id, "--step", step)
	}
	if differences := both.differences(t); differences != "" {
		t.Errorf("it is safe to switch, but the servers have %s", differences)
	}
	eventually(t, "the workers are forgotten", func() bool {
		m, ok := first.machines(t)
		return ok && len(m.Nodes) == 3
	})
	c.checkOnlyResultsMailed(t, mail)
}

// newProxiedMigration fills a MinIO server, and writes the file of a job that migrates it through a proxy.
func newProxiedMigration(t *testing.T, versions int) (j *job, both *liveMigration, file string) {
	t.Helper()
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	both = &liveMigration{src: account.New(src), dst: account.New(dst)}
	for _, bucket := range []string{"photos", "records"} {
		if err := both.src.CreateBucket(t.Context(), bucket, account.Enabled); err != nil {
			t.Fatal(err)
		}
		for i := range versions / 2 {
			o := account.Object{Data: fmt.Append(nil, i), ContentType: "text/plain"}
			if _, err := both.src.Put(t.Context(), bucket, fmt.Sprint("key", i/2), o); err != nil {
				t.Fatal(err)
			}
		}
	}
	j = &job{id: "server"}
	j.proxy = faults.Start(t, faults.Target{URL: dst.URL, Region: dst.Region, AccessKey: dst.AccessKey, SecretKey: dst.SecretKey})
	side := func(s *servers.S3Server, url string) string {
		return fmt.Sprintf(`{url: "s3://?endpoint=%s&region=%s", access_key: %q, secret_key: %q}`, url, s.Region, s.AccessKey, s.SecretKey)
	}
	text := fmt.Sprintf("id: server\npreset: migrate\ntask: {objects: 5}\nsource: %s\ndestination: %s\n",
		side(src, src.URL), side(dst, j.proxy.URL))
	file = filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return j, both, file
}
