//go:build integration && nightly

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestRollingUpgradeDuringMigrationAndMove upgrades a cluster node by node while it follows a MinIO
// server that is in use and moves a directory.
func TestRollingUpgradeDuringMigrationAndMove(t *testing.T) {
	parallel(t)
	release := binary.PreviousRelease()
	old, err := binary.Released(release.Commit)
	if err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, 3)
	c.useRealTime() // as the release does
	for _, n := range c.nodes {
		n.program = old
	}
	c.start(t)
	c.waitFormat(t, release.Format)
	first, move := c.nodes[0], newJob(t)
	move.files(t, newRandom(t), 600)
	m := startLiveMigration(t, first, "preset: migrate")
	m.waitEqual(t)
	move.slow(time.Second)
	first.must(t, "ctl", "set", "allow_move=on")
	first.must(t, "ctl", "add", move.jobFile(t, 4), "--move", "--set", "move.min_age=0s", "--set", "limits.requests=10", "--yes")
	for _, n := range c.nodes {
		before := move.sourcesLeft() // Each mixture of versions must delete some sources.
		eventually(t, "the move deletes a source", func() bool { return move.sourcesLeft() < before })
		m.change(t) // The node stops while these changes are on their way.
		n.stop(t)
		m.change(t)
		n.program = ""
		n.start(t)
		c.waitWhole(t)
		m.change(t)
		m.waitEqual(t)
	}
	c.waitFormat(t, currentFormat)
	if move.sourcesLeft() == 0 {
		t.Error("the move ended before the upgrade did")
	}
	move.proxy.Clear()
	first.must(t, "ctl", "edit", move.id, "--set", "limits.requests=10000")
	move.finish(t, first)
	if left := move.sourcesLeft(); left > 0 {
		t.Errorf("the move left %d source files, want none", left)
	}

	m.change(t)
	for _, step := range []string{"wait", "stopped"} {
		first.must(t, "ctl", "cutover", "server", "--step", step)
	}
	if differences := m.differences(t); differences != "" {
		t.Errorf("it is safe to switch, but the servers have %s", differences)
	}
	report := filepath.Join(t.TempDir(), "report.csv")
	first.must(t, "ctl", "cutover", "server", "--step", "switched", "-o", report)
}

// sourcesLeft counts the job's source files that still exist.
func (j *job) sourcesLeft() (n int) {
	for key := range j.want {
		if _, err := os.Stat(filepath.Join(j.source, key)); err == nil {
			n++
		}
	}
	return n
}

// liveMigration is the watching job "server" between two MinIO servers.
type liveMigration struct {
	src, dst *account.Client
	buckets  []string
	changes  int
}

// startLiveMigration submits the job with further keys in YAML.
func startLiveMigration(t *testing.T, at *node, keys string) *liveMigration {
	t.Helper()
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	m := &liveMigration{src: account.New(src), dst: account.New(dst), buckets: []string{"photos", "records"}}
	for _, name := range m.buckets {
		if err := m.src.CreateBucket(t.Context(), name, account.Enabled); err != nil {
			t.Fatal(err)
		}
	}
	m.change(t)
	side := func(s *servers.S3Server) string {
		return fmt.Sprintf(`{url: "s3://?endpoint=%s&region=%s", access_key: %q, secret_key: %q}`, s.URL, s.Region, s.AccessKey, s.SecretKey)
	}
	file := filepath.Join(t.TempDir(), "job.yaml")
	text := fmt.Sprintf("id: server\nsource: %s\ndestination: %s\n%s\n", side(src), side(dst), keys)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	at.must(t, "ctl", "add", file, "--watch", "--yes")
	return m
}

// change creates, overwrites and deletes an object in each bucket.
func (m *liveMigration) change(t *testing.T) {
	t.Helper()
	m.changes++
	for _, bucket := range m.buckets {
		for _, key := range []string{fmt.Sprint("new/", m.changes), "overwritten", "deleted"} {
			o := account.Object{Data: fmt.Append(nil, key, m.changes), ContentType: "text/plain"}
			if _, err := m.src.Put(t.Context(), bucket, key, o); err != nil {
				t.Fatal(err)
			}
		}
		if err := m.src.Delete(t.Context(), bucket, "deleted", ""); err != nil {
			t.Fatal(err)
		}
	}
}

// differences downloads both servers, and returns "" if their histories are equal.
func (m *liveMigration) differences(t *testing.T) string {
	t.Helper()
	want, err := m.src.Read(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	got, err := m.dst.Read(t.Context(), "")
	if err != nil {
		return err.Error() // The job may have deleted a listed object.
	}
	if differences := account.Diff(want, got, account.Options{IDs: true}); len(differences) > 0 {
		return account.Summary(differences)
	}
	return ""
}

func (m *liveMigration) waitEqual(t *testing.T) {
	t.Helper()
	eventually(t, "the servers are equal", func() bool { return m.differences(t) == "" })
}
