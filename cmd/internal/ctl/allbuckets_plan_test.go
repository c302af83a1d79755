//go:build integration

package ctl_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/history"
)

// remotePair is a node with two real S3 servers, which are the local remotes old and new.
type remotePair struct {
	*treetest.Node
	oldServer, newServer *servers.S3Server
	src, dst             *account.Client
}

func newRemotePair(t *testing.T) *remotePair {
	t.Helper()
	p := &remotePair{oldServer: servers.StartVersityGW(t), newServer: servers.StartVersityGW(t), Node: treetest.StartNode(t)}
	p.src, p.dst = account.New(p.oldServer), account.New(p.newServer)
	p.addRemote("remote add old", p.oldServer.URL, p.oldServer.AccessKey, p.oldServer.SecretKey)
	p.addRemote("remote add new", p.newServer.URL, p.newServer.AccessKey, p.newServer.SecretKey)
	return p
}

func (p *remotePair) addRemote(command, url, accessKey, secretKey string) {
	p.T.Helper()
	p.Write(accessKey, secretKey)
	p.Run(exitcode.OK, append(strings.Fields(command), "--endpoint", url, "--region", p.oldServer.Region,
		"--access-key", accessKey, "--secret-key", "file:"+filepath.Join(p.Src, accessKey))...)
}

func (p *remotePair) check(err error) {
	p.T.Helper()
	if err != nil {
		p.T.Fatal(err)
	}
}

// fill creates an unversioned bucket with an object of four bytes for each key.
func (p *remotePair) fill(c *account.Client, bucket string, keys ...string) {
	p.T.Helper()
	p.check(c.CreateBucket(p.T.Context(), bucket, account.Unversioned))
	for _, key := range keys {
		p.put(c, bucket, key, account.Lock{})
	}
}

func (p *remotePair) put(c *account.Client, bucket, key string, lock account.Lock) {
	p.T.Helper()
	_, err := c.Put(p.T.Context(), bucket, key, account.Object{Data: []byte("data"), Lock: lock})
	p.check(err)
}

// prints runs a command line, checks that its output contains each wanted text, and returns it.
func (p *remotePair) prints(code int, line string, want ...string) string {
	p.T.Helper()
	out, errs := p.Run(code, strings.Fields(line)...)
	for _, text := range want {
		if !strings.Contains(out+errs, text) {
			p.T.Errorf("brigade %s printed:\n%s%s\nwant it to contain %q", line, out, errs, text)
		}
	}
	return out
}

func (p *remotePair) forecast(code int, args string) (f plan.Forecast) {
	p.T.Helper()
	p.check(json.Unmarshal([]byte(p.prints(code, "plan --json "+args)), &f))
	return f
}

func TestPlanOfAllBucketsWritesNothing(t *testing.T) {
	t.Parallel()
	p := newRemotePair(t)
	p.fill(p.src, "aaa", "1", "2")
	p.fill(p.src, "bbb", "1", "2", "3")
	p.fill(p.dst, "aaa", "1")
	before, err := p.dst.Read(t.Context(), "")
	p.check(err)

	const all = "old: new: --all-buckets"
	amount := func(n int64) plan.Amount { return plan.Amount{Objects: n, Bytes: 4 * n} }
	want := []plan.Bucket{
		{Name: "aaa", Destination: "aaa", Source: amount(2), Copy: amount(1)},
		{Name: "bbb", Destination: "bbb", Source: amount(3), Copy: amount(3), Create: true},
	}
	f := p.forecast(exitcode.OK, all)
	if diff := cmp.Diff(want, f.Buckets); diff != "" {
		t.Errorf("buckets of the plan (-want +got):\n%s", diff)
	}
	if f.Objects != 5 || f.Copy != amount(4) || f.Requests.Write != 4 || f.Measured.DestinationLatency == 0 {
		t.Errorf("plan = %+v, want 5 objects, 4 copies, 4 writes and a measured latency", f)
	}
	p.prints(exitcode.OK, "copy -n "+all, "of which 1 would be created", "4 objects, 16 B would be copied", "bbb/3  4 B  not at the destination")
	p.prints(exitcode.OK, "import -n -v "+all, "aaa/2", "bbb/3")
	p.prints(exitcode.OK, "ctl add --plan "+all, "of which 1 would be created")
	p.prints(exitcode.OK, "ctl add -n "+all, "1 bucket would be created", "aaa/1")
	p.prints(exitcode.Fatal, "plan --create-bucket=false "+all, "1 bucket would fail", "NoSuchBucket")

	const invalid = all + " --set buckets.rename=bbb=B_b"
	for command, code := range map[string]int{
		"plan ": exitcode.Fatal, "ctl add --plan ": exitcode.Fatal, "copy -n ": exitcode.Failed, "ctl add -n ": exitcode.OK,
	} {
		p.prints(code, command+invalid, `invalid bucket name "B_b"`, "buckets.rename")
		p.prints(exitcode.OK, command+"old:bbb new:single --create-bucket", "would be created")
	}
	other := p.newServer.NewRestrictedUser(t)
	p.addRemote("remote add other", p.newServer.URL, other.AccessKey, other.SecretKey)
	p.prints(exitcode.Fatal, "plan old: other: --all-buckets", `"aaa" is taken`, "buckets.rename")

	after, err := p.dst.Read(t.Context(), "")
	p.check(err)
	if differences := account.Diff(before, after, account.Options{}); len(differences) > 0 || len(after) != 1 {
		t.Errorf("the destination has %d buckets and the changes %v, want 1 and none", len(after), differences)
	}
}

func TestPlanShowsVersionsAndLocks(t *testing.T) {
	t.Parallel()
	p := newRemotePair(t)
	until := time.Now().Add(48 * time.Hour).UTC().Truncate(time.Second)
	for i, bucket := range []string{"aaa", "bbb"} {
		p.check(p.src.CreateBucket(t.Context(), bucket, account.Locked))
		p.put(p.src, bucket, "kept", account.Lock{})
		p.put(p.src, bucket, "kept", account.Lock{Mode: "COMPLIANCE", RetainUntil: until.Add(-time.Duration(i) * time.Hour)})
		p.put(p.src, bucket, "deleted", account.Lock{})
		p.check(p.src.Delete(t.Context(), bucket, "deleted", ""))
	}
	p.fill(p.src, "plain", "1")
	p.check(p.dst.CreateBucket(t.Context(), "aaa", account.Locked))

	const locks = " --versions all --set preserve.object_lock=true"
	f := p.forecast(exitcode.OK, "old: new: --all-buckets"+locks)
	want := &history.Survey{Versions: 6, Markers: 2, Compliance: history.Locked{Versions: 2, Bytes: 8, Until: until}}
	if diff := cmp.Diff(want, f.Histories); diff != "" {
		t.Errorf("histories of the plan (-want +got):\n%s", diff)
	}
	if f.Copy.Bytes != 28 || f.Requests.Write != 15 { // 7 objects and versions, 2 markers and up to 6 locks
		t.Errorf("the plan copies %d bytes with %d writes (%v), want 28 and 15", f.Copy.Bytes, f.Requests.Write, f.Why)
	}
	for _, command := range []string{"plan", "copy -n"} {
		p.prints(exitcode.OK, command+" old:aaa new:single --create-bucket"+locks,
			"3 versions and 1 delete marker", "1 delete marker would be copied",
			"compliance  1 version, 4 B, until "+until.Format(time.RFC3339))
		p.prints(exitcode.OK, command+" old: new: --all-buckets"+locks, "2 delete markers would be copied")
	}
	p.fill(p.dst, "bbb")
	p.prints(exitcode.Fatal, "plan old: new: --all-buckets"+locks, "1 bucket would fail", "versioning is not enabled")
}

func TestLaterPlanCountsNewLocksAndTheRequestsForTags(t *testing.T) {
	t.Parallel()
	p := newRemotePair(t)
	until := time.Now().Add(48 * time.Hour).UTC().Truncate(time.Second)
	lock := account.Lock{Mode: "COMPLIANCE", RetainUntil: until}
	p.check(p.src.CreateBucket(t.Context(), "vault", account.Locked))
	p.put(p.src, "vault", "old", lock)
	p.put(p.src, "vault", "grows", lock)
	p.fill(p.src, "plain", "1", "2", "3")
	p.prints(exitcode.OK, "migrate old: new: --yes", "2 versions are under a compliance lock")
	if out := p.prints(exitcode.OK, "migrate old: new: -n"); strings.Contains(out, "would be locked") || strings.Contains(out, "irreversible") {
		t.Errorf("the plan after the copy is:\n%s\nwant no locks and no irreversible steps", out)
	}
	p.put(p.src, "vault", "grows", lock)
	p.put(p.src, "vault", "unlocked", lock)
	p.put(p.dst, "vault", "unlocked", account.Lock{}) // This copy lacks only its lock.
	p.prints(exitcode.OK, "migrate old: new: -n", "compliance  2 versions, 8 B")

	// Each bucket has three copies. Recent ones need a further request for their headers.
	for _, bucket := range []string{"plain", "vault"} {
		args := "old:" + bucket + " new:" + bucket + " --set preset=migrate --set preserve.refresh="
		got := p.forecast(exitcode.OK, args+"true").Requests.Read - p.forecast(exitcode.OK, args+"false").Requests.Read
		if got < 6 {
			t.Errorf("preserve.refresh adds %d reads to the plan of %s, want at least 6", got, bucket)
		}
	}
	if out := p.prints(exitcode.OK, "ctl buckets @last --local", "3 copied"); strings.Contains(out, "failed") {
		t.Errorf("ctl buckets printed:\n%s\nwant no mention of failures", out)
	}
}

func TestSyncOfAllBucketsReportsDeleteLimitsByBucket(t *testing.T) {
	t.Parallel()
	p := newRemotePair(t)
	p.fill(p.src, "aaa", "1")
	p.fill(p.src, "bbb", "1", "2", "3", "4")
	p.fill(p.dst, "aaa", "1", "x")
	p.fill(p.dst, "bbb", "1", "x", "y")
	for _, key := range []string{"aaa/1", "aaa/x", "bbb/1", "bbb/x", "bbb/y"} { // Deletion ignores new objects.
		p.check(os.Chtimes(filepath.Join(p.newServer.Dir, key), time.Time{}, time.Now().Add(-time.Hour)))
	}
	const sync = "sync old: new: --all-buckets --set delete.max_share=50%"
	p.prints(exitcode.OK, sync+" -n", "1 object, 4 B would be deleted:\n  aaa/x", "2 selected for deletion, but none")
	p.prints(exitcode.Failed, sync, "1 of 2 buckets failed", "--max-delete 100")
	// The objects that the refused pass copied must not make the share look smaller.
	p.prints(exitcode.OK, sync+" -n", "2 selected for deletion, but none")
	p.prints(exitcode.OK, sync+" --set buckets.exclude=bbb")
	p.prints(exitcode.OK, sync+" -n", "2 selected for deletion, but none")
	p.prints(exitcode.Failed, sync, "1 of 2 buckets failed")
}
