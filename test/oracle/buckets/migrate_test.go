//go:build integration && nightly

package buckets_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMigrations(t *testing.T) {
	for _, to := range []struct {
		name  string
		start func(testing.TB) *servers.S3Server
		seeds uint64
	}{
		{"MinIO", servers.StartMinIOWithKMS, 3},
		{"MinIO without KMS", servers.StartMinIO, 1},
		{"Ceph", servers.StartCeph, 0},
		{"Garage", servers.StartGarage, 0},
		{"SeaweedFS", servers.StartSeaweedFS, 0},
	} {
		if to.seeds == 0 && os.Getenv("ORACLE_N") == "" {
			continue
		}
		t.Run("to "+to.name, func(t *testing.T) {
			dst := to.start(t)
			forSeeds(t, to.seeds, func(t *testing.T, seed uint64) { newMove(t, seed, dst).play() })
		})
	}
}

// move is one random migration. It shares its destination with those of other seeds.
type move struct {
	t        *testing.T
	rand     *rand.Rand
	plan     account.Plan
	src, dst *account.Client
	program  driver.Program
	args     []string
}

func allKinds() []account.Kind {
	return []account.Kind{account.Enabled, account.Locked, account.Suspended, account.Unversioned}
}

func newMove(t *testing.T, seed uint64, dst *servers.S3Server) *move {
	src, dir, r := servers.StartMinIOWithServices(t), t.TempDir(), rand.New(rand.NewPCG(seed, 0x316))
	m := &move{t: t, rand: r, src: account.New(src), dst: account.New(dst)}
	m.plan = account.Plan{Seed: seed, Prefix: fmt.Sprintf("seed%d-", seed), Buckets: 5, Versions: 50, Varied: true}
	m.plan.Kinds, m.plan.Multipart = append(allKinds(), pick(r, allKinds()...)), pick(r, 0, 0, 1)
	m.program = driver.Program{Path: brigade, Env: slices.Concat([]string{"XDG_STATE_HOME=" + dir, "XDG_CONFIG_HOME=" + dir},
		driver.Credentials(src.AccessKey, src.SecretKey, "SRC"), driver.Credentials(dst.AccessKey, dst.SecretKey, "DST"))}
	// The usual limit would reject any deletion in such small buckets.
	m.args = []string{"migrate", "s3://?endpoint=" + src.URL, "s3://?endpoint=" + dst.URL, "--yes", "--json", "--set", "delete.max_share=100%"}
	m.args = append(m.args, "--set", fmt.Sprint("delete.allow_empty=", seed%2 == 0), "--set", fmt.Sprint("migration.keep_newer=", seed%3 != 2))
	m.args = append(m.args, "--set", "buckets.existing="+[]string{"keep", "configure"}[seed%2],
		"--set", "buckets.changed_rules="+[]string{"copy", "revert", "ignore"}[seed%3],
		"--set", "buckets.retained="+[]string{"withhold", "publish"}[seed/2%2])
	return m
}

func (m *move) play() {
	must(m.t, m.src.Fill(m.t.Context(), m.plan))
	m.rewrite("text/plain")
	m.writeFolders("755", "any/", "kept/", "removed/")
	m.createSomeBuckets()
	before := m.inspect(m.dst)
	m.run()
	m.changeSource()
	m.rewrite("image/png")
	m.writeFolders("700", "kept/")
	out := m.run("--final", "-o", filepath.Join(m.t.TempDir(), "report.html"))
	var result migration.Result
	if err := json.Unmarshal([]byte(out), &result); err != nil || !result.SafeToSwitch {
		m.t.Fatalf("%s migrate --final printed %s, want safe_to_switch", finding, out)
	}
	done := migration.Migration{Source: m.inspect(m.src), Before: before, After: m.inspect(m.dst), Leftovers: result.Job.Leftovers}
	done.Configures = slices.Contains(m.args, "buckets.existing=configure")
	m.t.Logf("existing buckets: %v, list: %v", slices.Sorted(maps.Keys(before)), done.Leftovers)
	if breaches := migration.Audit(done); len(breaches) > 0 {
		m.t.Errorf("%s the migration has %s", finding, migration.Summary(breaches))
	}
}

func (m *move) inspect(c *account.Client) account.State {
	state, err := c.Inspect(m.t.Context(), m.plan.Prefix)
	must(m.t, err)
	return state
}

// run runs brigade migrate, which must succeed, and returns its output.
func (m *move) run(more ...string) string {
	ctx, cancel := context.WithTimeout(m.t.Context(), passTimeout)
	defer cancel()
	res, err := m.program.Run(ctx, slices.Concat(m.args, more)...)
	must(m.t, err)
	if res.Code != 0 {
		m.t.Fatalf("%s migrate %q exited with %d, want 0:\n%s\n%s", finding, more, res.Code, res.Stdout, res.Stderr)
	}
	return res.Stdout
}

// createSomeBuckets creates about a third of the destination's buckets, with settings of their own.
func (m *move) createSomeBuckets() {
	for i := range m.plan.Buckets {
		if m.rand.IntN(3) > 0 {
			continue
		}
		name, kind := m.plan.Name(i), pick(m.rand, allKinds()...)
		if m.dst.CreateBucket(m.t.Context(), name, kind) != nil { // The server may lack versioning.
			continue
		}
		must(m.t, m.dst.VarySettings(m.t.Context(), name, kind, m.rand))
		// Another program has copied an object without its metadata.
		_, err := m.src.Put(m.t.Context(), name, "early", account.Object{ContentType: "text/plain", Metadata: map[string]string{"a": "b"}})
		must(m.t, err)
		_, err = m.dst.Put(m.t.Context(), name, "early", account.Object{ContentType: "text/plain"})
		must(m.t, err)
	}
}

// rewrite gives each bucket an object whose content never changes. It also keeps the buckets from
// becoming empty, which would stop all deletions.
func (m *move) rewrite(contentType string) {
	for i := range m.plan.Buckets {
		_, err := m.src.Put(m.t.Context(), m.plan.Name(i), "same", account.Object{Data: []byte("same"), ContentType: contentType})
		must(m.t, err)
	}
}

// writeFolders gives each bucket folder objects with a mode, as s3fs does.
func (m *move) writeFolders(mode string, keys ...string) {
	folder := account.Object{ContentType: "application/x-directory", Metadata: map[string]string{"mode": mode}}
	for i := range m.plan.Buckets {
		for _, key := range keys {
			_, err := m.src.Put(m.t.Context(), m.plan.Name(i), key, folder)
			must(m.t, err)
		}
	}
}

// changeSource writes and deletes objects, changes tags, adds legal holds and changes settings.
func (m *move) changeSource() {
	ctx, r := m.t.Context(), m.rand
	for i := range m.plan.Buckets {
		name, kind := m.plan.Name(i), m.plan.Kind(i)
		keys, err := m.src.List(ctx, name)
		must(m.t, err)
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			latest := keys[key][len(keys[key])-1]
			switch choice := r.IntN(6); {
			case latest.Marker:
			case kind == account.Locked && strings.HasSuffix(key, "/"): // MinIO has no delete markers for folders.
			case choice == 0, key == "removed/":
				must(m.t, m.src.Delete(ctx, name, key, ""))
			case choice == 1:
				must(m.t, m.src.SetTags(ctx, name, key, account.RuleTag, pick(r, account.RuleValue, "closed")))
			case choice == 2 && kind == account.Locked:
				must(m.t, m.src.SetLock(ctx, name, key, latest.ID, account.Lock{LegalHold: true}))
			case choice == 2 && kind == account.Enabled && key != "same":
				must(m.t, m.src.Delete(ctx, name, key, latest.ID))
			}
		}
		w := m.src.NewWriter(name, r)
		w.Varied = true
		// The writer must set no locks, which could conflict with the default retention.
		must(m.t, w.Write(ctx, account.Enabled, r.IntN(5)))
		if r.IntN(2) == 0 {
			must(m.t, m.src.VarySettings(ctx, name, kind, r))
		}
	}
}
