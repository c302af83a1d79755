//go:build integration

package cluster_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/servers"
)

// remoteKeyFlags returns the flags that give a remote the keys of an account.
func remoteKeyFlags(t *testing.T, u servers.User) []string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(u.SecretKey+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--access-key", u.AccessKey, "--secret-key", "file:" + file}
}

// TestRemoteKeyIsRotatedMidJob replaces the key of a running job's remote, kills the leader as soon
// as the edit is acknowledged, and then revokes the old key. No object may fail.
func TestRemoteKeyIsRotatedMidJob(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 800)
	first, second := j.gateway.NewUser(t), j.gateway.NewUser(t)
	c := startCluster(t, 3)
	add := []string{"ctl", "remote", "add", "nas", "--replace", "--endpoint", j.proxy.URL, "--region", j.gateway.Region}
	add = append(add, remoteKeyFlags(t, first)...)
	eventually(t, "the remote is added", func() bool {
		_, err := c.nodes[0].brigade(add...) // fails until the leader has raised the level
		return err == nil
	})
	j.prolong(time.Second)
	c.nodes[1].must(t, "ctl", "add", j.source, "nas:"+j.bucket+"/", "--id", j.id, "--set", "task.objects=20")
	j.waitWrites(t, 30)
	leader, others := c.leader(t)
	eventually(t, "both followers hold tasks", func() bool {
		m, ok := leader.machines(t)
		return ok && m.Node(others[0].id(t)).Busy > 0 && m.Node(others[1].id(t)).Busy > 0
	})

	others[1].must(t, append([]string{"ctl", "remote", "edit", "nas"}, remoteKeyFlags(t, second)...)...)
	leader.proc.Kill()
	for _, n := range others {
		n.waitSaid(t, "the change applies to new requests", "job="+j.id)
	}
	// The requests that were signed with the old key have arrived once as many writes as can be in
	// flight have followed them.
	j.waitWrites(t, 3*8+1)
	j.gateway.RemoveUser(t, first)
	j.waitWrites(t, 20)
	leader.start(t)
	j.proxy.Clear()
	j.finish(t, others[0])
	for _, n := range c.nodes {
		for _, secret := range []string{first.SecretKey, second.SecretKey, first.AccessKey, second.AccessKey} {
			if strings.Contains(n.said(t), secret) {
				t.Errorf("%s logged a credential", n.name)
			}
		}
	}
}
