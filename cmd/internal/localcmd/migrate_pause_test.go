//go:build integration

package localcmd_test

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// serverPair gives a bench the credentials of two servers, and returns their URLs for a bucket.
func serverPair(b *treetest.Bench, src, dst *servers.S3Server, bucket string) (from, to string) {
	b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = src.AccessKey, src.SecretKey
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = dst.AccessKey, dst.SecretKey
	url := func(s *servers.S3Server) string {
		return "s3://" + bucket + "?endpoint=" + s.URL + "&region=" + s.Region
	}
	return url(src), url(dst)
}

// meetingSource is a source whose Stat calls a function first.
type meetingSource struct {
	store.Destination
	meet func()
}

func (s meetingSource) Stat(ctx context.Context, key string) (store.Object, error) {
	if strings.HasPrefix(key, "k") {
		s.meet()
	}
	return s.Destination.Stat(ctx, key)
}

func TestDryRunComparesConcurrentlyAndReportsInOrder(t *testing.T) {
	t.Parallel()
	keys := []string{"k1", "k2", "k3", "k4"}
	b := mirrored(t, keys...)
	for _, key := range keys {
		b.Write(key, "next")
	}
	ctx, allArrived := context.WithTimeout(t.Context(), time.Minute)
	defer allArrived()
	var arrived atomic.Int64
	disks := b.App.Stores["file"]
	open := disks.Open
	disks.Open = func(openCtx context.Context, cfg store.Config) (store.Destination, error) {
		d, err := open(openCtx, cfg)
		if err != nil || cfg.Role != store.RoleSource {
			return d, err
		}
		return meetingSource{d, func() {
			if arrived.Add(1) == int64(len(keys)) {
				allArrived()
			}
			<-ctx.Done()
		}}, nil
	}
	b.App.Stores = store.Registry{"file": disks}
	out, _ := b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--dry-run", "--compare", "checksum", "--json")
	var plan struct{ First []struct{ Key string } }
	if err := json.Unmarshal([]byte(out), &plan); err != nil || fmt.Sprint(plan.First) != "[{k1} {k2} {k3} {k4}]" {
		t.Errorf("the dry run would copy %v (%v), want %v", plan.First, err, keys)
	}
	if ctx.Err() != context.Canceled { //nolint:errorlint // A context returns the value itself.
		t.Errorf("waiting for %d concurrent requests ended with %v, want all to arrive", len(keys), ctx.Err())
	}
}

func TestFirstRunFindsWhatTheLastPassMayNotDo(t *testing.T) {
	t.Parallel()
	b, ctx := treetest.NewBench(t), t.Context()
	src, dst := servers.StartVersityGW(t), servers.StartVersityGW(t)
	from, to := serverPair(b, src, dst, "data")
	old, fresh := account.New(src), account.New(dst)
	mustSucceed(t, old.CreateBucket(ctx, "data", account.Unversioned))
	mustSucceed(t, fresh.CreateBucket(ctx, "data", account.Unversioned))
	_, err := old.Put(ctx, "data", "a", account.Object{Data: []byte("1"), ContentType: "text/plain"})
	mustSucceed(t, err)
	user := dst.NewRestrictedUser(t)
	b.Env["BRIGADE_DST_ACCESS_KEY"], b.Env["BRIGADE_DST_SECRET_KEY"] = user.AccessKey, user.SecretKey

	allowed := []string{"s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:GetBucketVersioning"}
	for _, missing := range [][]string{{"GetObjectTagging", "DeleteObject"}, {"PutObjectTagging"}, nil} {
		dst.Allow(t, user, "data", allowed...)
		out, log := b.Run(exitcode.OK, "migrate", from, to, "--json")
		var j client.Job
		if err := json.Unmarshal([]byte(out), &j); err != nil || j.Final == nil || j.Final.PauseSeconds == 0 || len(j.Final.Denied) != len(missing) {
			t.Fatalf("migrate printed %s (%v), want an expected pause and the denials of %v", out, err, missing)
		}
		if out, _ := b.Run(exitcode.OK, "migrate", from, to); strings.Contains(out, "do not stop writes") != (missing != nil) {
			t.Errorf("migrate without %v printed %q, want an obstacle exactly if a permission is missing", missing, out)
		}
		for _, action := range missing {
			output.Contains(t, "the warnings", log, action)
			allowed = append(allowed, "s3:"+action)
		}
	}
	if keys, err := fresh.List(ctx, "data"); err != nil || len(keys) != 1 {
		t.Errorf("the destination has %v (%v), want only the copy", keys, err)
	}
	b.Run(exitcode.OK, "migrate", from, to, "--final", "--yes", "-o", filepath.Join(b.Dir, "report.html"))
}

func TestCutoverListsLossesOnce(t *testing.T) {
	t.Parallel()
	b, ctx := treetest.NewBench(t), t.Context()
	src := servers.StartMinIOWithKMS(t)
	from, to := serverPair(b, src, servers.StartMinIO(t), "data")
	old := account.New(src)
	mustSucceed(t, old.CreateBucket(ctx, "data", account.Unversioned))
	_, err := old.Put(ctx, "data", "key", account.Object{Data: []byte("1"), Encryption: "aws:kms"})
	mustSucceed(t, err)
	onTerminal(b, strings.NewReader("yes\nyes\n"))
	_, log := b.Run(exitcode.OK, "migrate", from, to, "--watch", "--strict=false", "--yes", "-o", filepath.Join(b.Dir, "report.html"))
	output.Contains(t, "the prompts", log, "encryption of objects of 1 object", "ctl report import-")
	if strings.Contains(log, "of 2 objects") || strings.Contains(log, "report ''") {
		t.Errorf("migrate printed:\n%s\nwant the losses of one object, and the job's ID in each command", log)
	}
}

func TestShortCutoverInstallsSettingsWithoutAPass(t *testing.T) {
	t.Parallel()
	b, ctx := treetest.NewBench(t), t.Context()
	src, dst := servers.StartMinIO(t), servers.StartMinIO(t)
	from, to := serverPair(b, src, dst, "")
	old, fresh := account.New(src), account.New(dst)
	mustSucceed(t, old.CreateBucket(ctx, "data", account.Unversioned))
	mustSucceed(t, old.SetSetting(ctx, "data", account.Policy, 1))
	var written atomic.Int64
	write := func() {
		if _, err := old.Put(ctx, "data", fmt.Sprint("k", written.Add(1)), account.Object{Data: []byte("1")}); err != nil {
			t.Error(err)
		}
	}
	write()
	writing, stopWrites := context.WithCancel(ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stopWrites()
	writer.Go(func() {
		for every := time.Tick(300 * time.Millisecond); writing.Err() == nil; <-every {
			write()
		}
	})

	answers := strings.NewReader("yes\nyes\n")
	onTerminal(b, readerFunc(func(p []byte) (int, error) {
		policy, err := fresh.ReadSetting(ctx, "data", account.Policy)
		switch answers.Len() {
		case len("yes\nyes\n"):
			if policy != "" {
				t.Errorf("the destination has the policy %q while applications write, want none", policy)
			}
			stopWrites()
			writer.Wait()
			write()
		case len("yes\n"):
			keys, listErr := fresh.List(ctx, "data")
			if policy == "" || int64(len(keys)) != written.Load() {
				t.Errorf("it is safe to switch with the policy %q (%v) and %d objects (%v), want a policy and %d objects",
					policy, err, len(keys), listErr, written.Load())
			}
		}
		return answers.Read(p)
	}))
	report := filepath.Join(b.Dir, "report.html")
	out, log := b.Run(exitcode.OK, "migrate", from, to, "--watch", "--strict=false", "--yes", "-o", report)
	if beforeSwitch, _, _ := strings.Cut(log, "It is safe to switch"); strings.Contains(beforeSwitch, "checking the destination") {
		t.Errorf("migrate printed:\n%s\nwant no check before the switch", log)
	}
	output.Contains(t, "the result", out, "pass 2 finished", "the migration is complete")
	b.Run(exitcode.OK, "verify-report", report)
	if policy, err := fresh.ReadSetting(ctx, "data", account.Policy); err != nil || policy == "" {
		t.Errorf("the final comparison left the policy %q (%v), want the source's", policy, err)
	}
}
