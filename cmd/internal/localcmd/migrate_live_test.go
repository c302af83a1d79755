//go:build integration

package localcmd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// busySource is a source that calls a function before each listing.
type busySource struct {
	store.Destination
	beforeList func()
}

func (s busySource) List(opts store.ListOptions) store.Lister {
	s.beforeList()
	return s.Destination.List(opts)
}

// Abilities makes the directory list like a bucket, so that a pass divides it into key ranges.
func (s busySource) Abilities() store.Capabilities {
	a := s.Destination.Abilities()
	a.ListsByKeys = true
	return a
}

// busyBench returns a bench whose source gains an object before each listing, until it has gained as
// many as the counter was set to.
func busyBench(t *testing.T) (b *treetest.Bench, writes *atomic.Int64) {
	b, writes = treetest.NewBench(t), new(atomic.Int64)
	var written atomic.Int64
	write := func() {
		if writes.Add(-1) >= 0 {
			b.Write(fmt.Sprintf("d/8-%d", written.Add(1)), "new")
		}
	}
	disks := b.App.Stores["file"]
	disks.Open = func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		d, err := b.Open(ctx, cfg)
		if err != nil || cfg.Role != store.RoleSource {
			return d, err
		}
		return busySource{d, write}, nil
	}
	b.App.Stores = store.Registry{"file": disks}
	return b, writes
}

const endlessWrites = 1 << 30

func TestMigrateExpectsAChangingSourceUntilFinal(t *testing.T) {
	t.Parallel()
	b, writes := busyBench(t)
	writes.Store(endlessWrites)
	out, log := b.Run(exitcode.Failed, migration(b)...)
	output.Contains(t, "the pass", out+log, "the source changed while it was listed", "may be incomplete", "do not switch yet")
	mustSucceed(t, os.RemoveAll(filepath.Join(b.Dst, "d"))) // The next pass lists ranges again.
	result := finish(b, exitcode.Failed)
	output.Contains(t, "the last pass", string(result.Job), "listings disagree", "the source may be changing")
	writes.Store(0)
	finish(b, exitcode.OK)
}

func TestCopiesOfABusyFirstPassCountTowardTheDeletionLimit(t *testing.T) {
	t.Parallel()
	b, writes := busyBench(t)
	writes.Store(endlessWrites)
	b.Run(exitcode.Failed, "migrate", b.Src, b.Dst)
	writes.Store(0)
	mustSucceed(t, os.Remove(filepath.Join(b.Src, "d", "1")))
	aged(t)
	out, _ := b.Run(exitcode.OK, "migrate", b.Src, b.Dst, "--dry-run", "--max-delete", "1%")
	output.Contains(t, "the plan beyond the limit", out, "plan only", "would be deleted only if you approve")
	out, _ = b.Run(exitcode.OK, "migrate", b.Src, b.Dst, "--set", "delete.max_share=20%", "--final", "--yes",
		"-o", filepath.Join(b.Dir, "report.html"))
	output.Contains(t, "the last pass", out, ": plan for this run\n", "including deletions within the limits", "1 object was deleted")
	if strings.Contains(out, "stays behind") {
		t.Errorf("migrate --final printed:\n%s\nwant nothing to stay behind", out)
	}
}

func TestRetryAfterListingsDisagreeStartsAPass(t *testing.T) {
	t.Parallel()
	b, writes := busyBench(t)
	writes.Store(endlessWrites)
	answers := strings.NewReader("y\n")
	onTerminal(b, readerFunc(func(p []byte) (int, error) {
		writes.Store(0)
		b.Write("d/8-last", "new")
		return answers.Read(p)
	}))
	out, log := b.Run(exitcode.OK, "copy", b.Src, b.Dst)
	output.Contains(t, "the copy", out+log, "Run another pass?", "pass 2 finished", "this run took", "this pass took")
	b.Run(exitcode.OK, "check", b.Src, b.Dst)
}

func TestNodeRetriesDisagreeingListingsWithAPass(t *testing.T) {
	t.Parallel()
	b, writes := busyBench(t)
	n := &treetest.Node{Bench: b}
	n.Data = filepath.Join(b.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	writes.Store(endlessWrites)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("busy"))
	n.Reaches("busy", fsm.Failed)
	if j := n.Status("busy"); j.NextRetryAt != nil {
		t.Errorf("the job (%s) is retried at %v, want no automatic retry", j.Reason, j.NextRetryAt)
	}
	writes.Store(0)
	n.Run(exitcode.OK, "ctl", "retry", "busy")
	n.Eventually("pass 2 has succeeded", func() bool {
		j := n.Status("busy")
		return j.State == fsm.Succeeded && j.Pass == 2
	})
	n.Run(exitcode.OK, "check", b.Src, b.Dst)
}

func TestResumedPassWhoseListingsDisagreeCatchesUp(t *testing.T) {
	t.Parallel()
	b, writes := busyBench(t)
	b.Run(exitcode.Fatal, "copy", b.Src, b.Dst, "--stop-after", "objects=4")
	writes.Store(2) // before the rest of the range is copied, and before it is listed again
	_, log := b.Run(exitcode.OK, "copy", b.Src, b.Dst)
	output.Contains(t, "the resumed copy", log, "its listings disagree")
	b.Run(exitcode.OK, "check", b.Src, b.Dst)
}

func TestMigratePlanAgreesWithThePassAndAsksBeyondTheLimits(t *testing.T) {
	t.Parallel()
	b, ctx := treetest.NewBench(t), t.Context()
	src, dst := servers.StartVersityGW(t), servers.StartVersityGW(t)
	b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = src.AccessKey, src.SecretKey
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = dst.AccessKey, dst.SecretKey
	from, to := "s3://?endpoint="+src.URL+"&region="+src.Region, "s3://?endpoint="+dst.URL+"&region="+dst.Region
	old := account.New(src)
	put := func(bucket, key string) {
		_, err := old.Put(ctx, bucket, key, account.Object{Data: []byte("1"), ContentType: "text/plain"})
		mustSucceed(t, err)
	}
	for bucket, kind := range map[string]account.Kind{"one": account.Unversioned, "two": account.Unversioned, "vault": account.Locked} {
		mustSucceed(t, old.CreateBucket(ctx, bucket, kind))
		put(bucket, "a")
		put(bucket, "b")
	}
	mustSucceed(t, old.SetSetting(ctx, "one", account.Policy, 1))
	out, _ := b.Run(exitcode.OK, "migrate", from, to)
	output.Contains(t, "the first pass", out, "not installed yet:\n  bucket policy in one")

	put("vault", "a")
	out, _ = b.Run(exitcode.OK, "migrate", from, to, "--dry-run", "--json")
	var plan struct{ Bytes int64 }
	if err := json.Unmarshal([]byte(out), &plan); err != nil || plan.Bytes != 7 {
		t.Errorf("the plan counts %d bytes at the source (%v), want the 7 of all versions", plan.Bytes, err)
	}

	put("one", "c")
	mustSucceed(t, old.Delete(ctx, "one", "a", ""))
	mustSucceed(t, old.Delete(ctx, "two", "a", ""))
	report := filepath.Join(b.Dir, "report.html")
	final := []string{"migrate", from, to, "--final", "-o", report, "--set", "delete.strict=true"}
	b.Run(exitcode.Failed, append(final, "--yes")...)
	planned, log := b.Run(exitcode.OK, append(final, "--dry-run")...)
	output.Contains(t, "the warning", log, "will delete nothing there and fail", "--max-delete 1000")
	result, _ := b.Run(exitcode.Failed, append(final, "--yes")...)
	const share = "1 object would be deleted, which exceeds the delete.max_share limit of 1% of 2 counted objects; 1 other object would stay"
	output.Contains(t, "the plan", planned, share,
		"irreversible steps:\n  2 objects exist only at the destination, and would be deleted only if you approve")
	output.Contains(t, "the result", result, share, "objects are not listed for the plan")

	onTerminal(b, strings.NewReader("y\nn\n"))
	b.Run(exitcode.Failed, final...)
	onTerminal(b, strings.NewReader("y\ny\ny\ny\n"))
	out, log = b.Run(exitcode.OK, final...)
	output.Contains(t, "the plan", out, "1 would be deleted only with your approval (1 of ")
	output.Contains(t, "the result", out, "keep the source until you have dealt with what stays behind")
	output.Contains(t, "the questions", log, "asks for your approval", "  one/a\n", "  two/a\n")
	out, _ = b.Run(exitcode.OK, "verify-report", report)
	output.Contains(t, "verify-report", out, "objects verified", "and 2 deletions in ", "after these items are settled", "printed when the report was written")
}

// vanishingSource is a source whose objects are deleted between their listing and any other request.
type vanishingSource struct{ store.Destination }

func (s vanishingSource) Stat(ctx context.Context, key string) (store.Object, error) {
	return s.Destination.Stat(ctx, key+".gone")
}

func TestPlanFiltersAnObjectThatVanishes(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a")
	disks := b.App.Stores["file"]
	open := disks.Open
	disks.Open = func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		d, err := open(ctx, cfg)
		if err != nil || cfg.Role != store.RoleSource {
			return d, err
		}
		return vanishingSource{d}, nil
	}
	b.App.Stores = store.Registry{"file": disks}
	out, _ := b.Run(exitcode.OK, "plan", b.Src, b.Dst, "--set", "compare=checksum")
	output.Contains(t, "the plan", out, "filtered: gone from the source")
}
