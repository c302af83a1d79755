//go:build integration

package released

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
)

// TestReleasedMigration finishes the migration that each release began between two versitygw servers.
func TestReleasedMigration(t *testing.T) {
	busy.Parallel(t)
	forEachArchive(t, binary.Releases, "migration", func(o *opened) {
		m := o.startMigration()
		o.withNodes(func(nodes []*Node) { m.finish(nodes[0]) })
	})
}

// migration is an opened archive of the scenario of the same name; see make/migration.go.
type migration struct {
	*opened
	old, new *account.Client
}

func (o *opened) startMigration() *migration {
	o.t.Helper()
	start := func(name string) *account.Client {
		server, err := o.store.StartServer(o.dir, name)
		o.must("", err)
		o.t.Cleanup(func() { server.Stop() })
		return account.New(server)
	}
	o.program.Env = append(o.program.Env, "XDG_CONFIG_HOME="+filepath.Join(o.dir, "config"), "XDG_STATE_HOME="+o.t.TempDir())
	return &migration{o, start("old"), start("new")}
}

// finish completes every operation that the release began, and checks the result at the servers.
func (m *migration) finish(n *Node) {
	m.t.Helper()
	m.store.Meet(nil)
	m.must(m.program.Run(0, "check", "old:bucket-000", "new:bucket-000")) // with the user's remotes
	m.finishCutovers(n)
	m.must("", n.Reaches("repair", "succeeded"))
	m.wantKeys("damaged", "a", "b", "c")
	m.must("", Eventually("the approved deletion is done", func() bool { return n.Job("pruned").Objects["deleted"] == 1 }))
	m.must("", n.Reaches("pruned", "succeeded"))
	m.wantKeys("pruned", "a", "b", "c", "unreviewed")
	m.extendHistories(n)
}

func (m *migration) wantKeys(job string, want ...string) {
	m.t.Helper()
	objects, err := m.new.List(m.t.Context(), "copies")
	m.must("", err)
	var got []string
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		if dir, name := filepath.Split(key); dir == job+"/" {
			got = append(got, name)
		}
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("the destination of job %s has the keys %q, want %q", job, got, want)
	}
}

// finishCutovers completes each cutover. The object "late" was added after the last pass of every job.
func (m *migration) finishCutovers(n *Node) {
	m.t.Helper()
	for _, step := range [][2]string{
		{"following", "stopped"}, {"draining", "stopped"}, {"strict", "stopped"},
		{"following", "switched"}, {"draining", "switched"}, {"strict", "switched"}, {"ready", "switched"}, {"comparing", "switched"},
	} {
		id, report := step[0], filepath.Join(m.t.TempDir(), "report.csv")
		m.must(n.Ctl(0, "cutover", id, "--step", step[1], "-o", report))
		if step[1] == "switched" {
			m.must(m.program.Run(0, "verify-report", report))
		}
		m.wantKeys(id, "a", "b", "c", "late")
	}
	m.wantKeys("done", "a", "b", "c")
}

// extendHistories checks that another pass appends a new version and repeats none of the old ones.
func (m *migration) extendHistories(n *Node) {
	m.t.Helper()
	ctx := m.t.Context()
	before, err := m.old.List(ctx, "bucket-000")
	m.must("", err)
	m.must(m.old.Put(ctx, "bucket-000", slices.Min(slices.Collect(maps.Keys(before))), account.Object{Data: []byte("newest")}))
	m.must(n.Ctl(0, "run", "server"))
	m.must("", Eventually("the second pass has begun", func() bool { return n.Job("server").Pass == 2 }))
	m.must("", n.Reaches("server", "succeeded"))
	source, err := m.old.Read(ctx, "bucket-")
	m.must("", err)
	destination, err := m.new.Read(ctx, "bucket-")
	m.must("", err)
	if differences := account.Diff(source, destination, account.Options{}); len(source) != 2 || len(differences) > 0 {
		m.t.Errorf("%d buckets were compared, want 2 without differences: %s", len(source), account.Summary(differences))
	}
}
