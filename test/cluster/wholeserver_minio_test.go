//go:build integration && nightly

package cluster_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestMinIOServerIsMigrated copies every bucket of a MinIO server with three nodes, to a second MinIO
// and to versitygw, and kills the leader twice during each job. MIGRATE_BUCKETS, MIGRATE_VERSIONS and
// MIGRATE_SEED select the source; the full size is 200 buckets and 50000 versions, and needs the
// longer timeout of BRIGADE_CHAOS=1.
func TestMinIOServerIsMigrated(t *testing.T) {
	parallel(t)
	plan := account.Plan{
		Seed: uint64(envNumber(t, "MIGRATE_SEED", int(seeds.For(t)%1e9))), Multipart: 4, Settings: account.AllSettings(),
		Buckets: envNumber(t, "MIGRATE_BUCKETS", 12), Versions: envNumber(t, "MIGRATE_VERSIONS", 600),
	}
	t.Logf("MIGRATE_SEED=%d", plan.Seed)
	src := servers.StartMinIO(t)
	// Some writes replace null versions, so the plan needs more writes than the server should hold.
	wanted := plan.Versions
	plan.Versions += plan.Versions / 8
	if err := account.New(src).Fill(t.Context(), plan); err != nil {
		t.Fatal(err)
	}
	source := readServer(t, src)
	versions, markers := source.Count()
	t.Logf("the source has %d buckets, %d versions and %d delete markers", len(source), versions, markers)
	if versions+markers < wanted {
		t.Fatalf("the source has %d entries, want at least %d", versions+markers, wanted)
	}

	t.Run("minio", func(t *testing.T) {
		got := migrateServer(t, src, servers.StartMinIO(t), source, true)
		everything := account.Options{IDs: true, Tags: true, Locks: true, Settings: account.AllSettings()}
		accepted := map[string]int{}
		differences := slices.DeleteFunc(account.Diff(source, got, everything), func(d account.Difference) bool {
			limit := documentedLimit(source[d.Bucket], d)
			accepted[limit]++
			return limit != ""
		})
		t.Logf("differences, by documented limit: %v", accepted)
		if len(differences) > 0 {
			t.Errorf("the servers have %s", account.Summary(differences))
		}
	})
	t.Run("versitygw", func(t *testing.T) {
		got := migrateServer(t, src, servers.StartVersityGW(t), source, false)
		fields := map[string]int{}
		for _, d := range account.Diff(source, got, account.Options{IDs: true, Tags: true, Locks: true, Settings: account.AllSettings()}) {
			fields[d.Field]++
		}
		t.Logf("differences, by field: %v", fields)
	})
}

// documentedLimit names the limit that explains a difference between two MinIO servers, or returns "".
func documentedLimit(source *account.Bucket, d account.Difference) string {
	switch {
	case d.Field == account.Versioning && d.Source == "Suspended" && d.Destination == "Enabled":
		return "versioning stays enabled"
	case d.Field == account.FieldTime && source.Settings[account.Versioning] == "":
		return "new time in an unversioned bucket"
	}
	return ""
}

func envNumber(t *testing.T, name string, usual int) int {
	t.Helper()
	if os.Getenv(name) == "" {
		return usual
	}
	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func readServer(t *testing.T, s *servers.S3Server) account.State {
	t.Helper()
	state, err := account.New(s).Read(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return state
}

// serverJob is a job that copies a whole server through a proxy.
type serverJob struct {
	job
	cluster *cluster
	entries int // versions and delete markers at the source
}

// migrateServer runs two passes, has the oracle check both against their signed reports, and returns
// the destination's content. The second pass must not write.
func migrateServer(t *testing.T, src, dst *servers.S3Server, source account.State, keepsIDs bool) account.State {
	versions, markers := source.Count()
	j := &serverJob{job: job{id: "server"}, cluster: startCluster(t, 3), entries: versions + markers}
	j.proxy = faults.Start(t, faults.Target{URL: dst.URL, Region: dst.Region, AccessKey: dst.AccessKey, SecretKey: dst.SecretKey})
	began := time.Now()
	j.submit(t, src, dst)
	j.killLeaders(t)

	pass := migration.Pass{
		Job:    migration.Job{Versions: true, Locks: true, Tags: true, Settings: account.AllSettings()},
		Source: source, KeepsIDs: keepsIDs, Succeeded: true,
	}
	judge := func(number int) {
		j.awaitPass(t, number)
		t.Logf("pass %d ended after %v, with %d writes so far", number, time.Since(began).Round(time.Second), j.proxy.Writes())
		pass.Before, pass.After, pass.Report = pass.After, readServer(t, dst), j.report(t)
		if breaches := migration.Judge(pass); len(breaches) > 0 {
			t.Errorf("pass %d has %s", number, migration.Summary(breaches))
		}
	}
	judge(1)
	writes := j.proxy.Writes()
	began = time.Now()
	j.cluster.nodes[0].must(t, "ctl", "run", j.id)
	judge(2)
	if n := j.proxy.Writes() - writes; n > 0 {
		t.Errorf("the second pass sent %d writes, want 0", n)
	}
	return pass.After
}

func (j *serverJob) submit(t *testing.T, src, dst *servers.S3Server) {
	t.Helper()
	side := func(s *servers.S3Server, endpoint string) map[string]string {
		url := fmt.Sprintf("s3://?endpoint=%s&region=%s", endpoint, s.Region)
		return map[string]string{"url": url, "access_key": s.AccessKey, "secret_key": s.SecretKey}
	}
	text, _ := json.Marshal(map[string]any{"id": j.id, "source": side(src, src.URL), "destination": side(dst, j.proxy.URL)})
	file := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	// With 24 objects in flight, this makes even a small job last 20 s, which is enough for two kills.
	latency := 24 * 20 * time.Second / time.Duration(j.entries)
	j.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{Latency: min(latency, time.Second)}})
	var err error
	defer func() {
		if err != nil {
			t.Log(err)
		}
	}()
	eventually(t, "the job is added", func() bool { // fails until the leader has raised the level
		_, err = j.cluster.nodes[0].brigade("ctl", "add", file, "--all-buckets", "--versions", "all",
			"--set", "preserve.object_lock=true", "--set", "preserve.tags=true", "--set", "buckets.settings=all")
		return err == nil
	})
}

// killLeaders kills and restarts the leader when a fifth and when half of the entries are written.
func (j *serverJob) killLeaders(t *testing.T) {
	t.Helper()
	for _, share := range []int{5, 2} {
		target := max(j.entries/share, j.proxy.Count(s3op.PutObject)+1)
		eventually(t, "the job writes more versions", func() bool {
			if d, ok := j.status(t, j.cluster.nodes[0]); ok && (d.State == "succeeded" || d.State == "failed" || d.State == "paused") {
				t.Fatalf("the job is %s before the leader was killed twice: %+v", d.State, d)
			}
			return j.proxy.Count(s3op.PutObject) >= target
		})
		leader, others := j.cluster.leader(t)
		old := leader.id(t)
		leader.proc.Kill()
		t.Logf("killed the leader %s after %d PUT requests", leader.name, j.proxy.Count(s3op.PutObject))
		eventually(t, "another node leads", func() bool {
			m, ok := others[0].machines(t)
			return ok && !m.Stale && m.Leader != "" && m.Leader != old
		})
		leader.start(t)
		j.cluster.waitWhole(t)
	}
	j.proxy.Clear()
}

func (j *serverJob) awaitPass(t *testing.T, number int) {
	t.Helper()
	var d driver.Job
	eventually(t, fmt.Sprintf("pass %d ends", number), func() bool {
		var ok bool
		d, ok = j.status(t, j.cluster.nodes[0])
		return ok && !d.Stale && d.Pass == number && (d.State == "succeeded" || d.State == "failed" || d.State == "paused")
	})
	if d.State != "succeeded" {
		status, _ := j.cluster.nodes[0].brigade("ctl", "status", "--jobID", j.id)
		t.Fatalf("pass %d is %s, want succeeded:\n%s", number, d.State, status)
	}
}

// report writes, verifies and reads the job's signed report.
func (j *serverJob) report(t *testing.T) *migration.Report {
	t.Helper()
	file, program := filepath.Join(t.TempDir(), "report.jsonl"), driver.Program{Path: shared.binary}
	for _, args := range [][]string{
		{"ctl", "report", j.id, "--output", file, "--data", j.cluster.nodes[0].data}, {"verify-report", file},
	} {
		if _, err := program.Output(t.Context(), args...); err != nil {
			t.Fatal(err)
		}
	}
	report, err := migration.ReadReport(file, "")
	if err != nil {
		t.Fatal(err)
	}
	return report
}
