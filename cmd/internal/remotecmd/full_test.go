//go:build integration

package remotecmd_test

import (
	"context"
	"encoding/json"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote/probe"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// fullTest returns a self-test of a new bucket behind a proxy, and a function that checks that the
// bucket has no objects and no uploads.
func fullTest(t *testing.T, kind account.Kind) (full *probe.Full, proxy *faults.Proxy, wantEmpty func()) {
	server := servers.StartVersityGW(t)
	if err := account.New(server).CreateBucket(t.Context(), "bucket", kind); err != nil {
		t.Fatal(err)
	}
	proxy = faults.Start(t, faults.Target{URL: server.URL, Region: server.Region, AccessKey: server.AccessKey, SecretKey: server.SecretKey})
	keys := store.Credentials{AccessKey: server.AccessKey, SecretKey: server.SecretKey}
	cfg := storetest.Config(store.Location{Scheme: "s3", Bucket: "bucket"}, store.RoleDestination, keys, "endpoint", proxy.URL)
	return probe.NewFull(job.Providers(), cfg, 10*probe.DefaultTimeout), proxy, func() {
		t.Helper()
		_ = filepath.WalkDir(server.Dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && !strings.Contains(path, ".vgwlocks") {
				t.Errorf("the test left %s", path)
			}
			return nil
		})
	}
}

func TestFullTestFindsFaults(t *testing.T) {
	t.Parallel()
	full, proxy, wantEmpty := fullTest(t, account.Unversioned)
	full.Progress = func(topic string) {
		proxy.Replace(map[string][]faults.Rule{
			"objects": {{
				Ops: []s3op.Operation{s3op.PutObject}, Match: func(key string) bool { return strings.HasSuffix(key, "-65536") },
				Fault: faults.Fault{CorruptAtRest: true},
			}},
			"listing pages": {{
				Ops: []s3op.Operation{s3op.PutObject}, Match: func(key string) bool { return strings.HasSuffix(key, "/1050") },
				Fault: faults.Fault{Lose: true},
			}},
			"deletion": {{Ops: []s3op.Operation{s3op.DeleteObject}, Fault: faults.Fault{Status: http.StatusNoContent}}},
		}[topic]...)
	}
	result := full.Run(t.Context())
	for _, c := range result.Checks {
		if want := c.Name == "objects" || c.Name == "listing pages" || c.Name == "deletion"; want != (c.Status == probe.Failed) {
			t.Errorf("%s is %s (%s), want a failure only where a fault was injected", c.Name, c.Status, c.Detail)
		}
	}
	if result.OK || len(result.Left) > 0 {
		t.Errorf("OK = %v and Left = %q, want a failure that leaves nothing", result.OK, result.Left)
	}
	wantEmpty()
}

func TestFullTestRetriesEveryKindOfRequest(t *testing.T) {
	t.Parallel()
	full, proxy, wantEmpty := fullTest(t, account.Unversioned)
	// Two failures in a row cannot be overcome by repeating a whole check once.
	full.Progress = func(topic string) {
		if topic != "" && topic != "listing pages" && topic != "large objects" {
			return
		}
		var rules []faults.Rule
		for op := range s3op.Count {
			busy := faults.Fault{Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable"}
			rules = append(rules, faults.Rule{Ops: []s3op.Operation{op}, Times: 2, Fault: busy})
		}
		proxy.Replace(rules...)
	}
	full.Progress("")
	if result := full.Run(t.Context()); !result.OK || result.Check("listing pages").Status != probe.Adapted {
		t.Errorf("Run() = %+v, want a success that mentions the retries", result)
	}
	wantEmpty()
}

func TestMissingCallSkipsOnlyItsOwnChecks(t *testing.T) {
	t.Parallel()
	for op, want := range map[s3op.Operation]probe.Status{s3op.ListParts: probe.Warning, s3op.AbortMultipartUpload: probe.Skipped} {
		full, proxy, wantEmpty := fullTest(t, account.Unversioned)
		proxy.Replace(faults.Rule{Ops: []s3op.Operation{op}, Fault: faults.Fault{Status: http.StatusMethodNotAllowed, Code: "MethodNotAllowed"}})
		result := full.Run(t.Context())
		if result.OK != (want == probe.Warning) || result.Check("ranges").Status != probe.Passed || result.Check("large objects").Status != want {
			t.Errorf("without %v, Run() = %+v, want ranges passed and large objects %s", op, result, want)
		}
		wantEmpty()
	}
}

func TestInterruptedFullTestCleansUp(t *testing.T) {
	t.Parallel()
	full, proxy, wantEmpty := fullTest(t, account.Enabled)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	go func() {
		_ = proxy.Wait(ctx, s3op.PutObject, 200) // among the concurrent writes for the listing
		interrupt()
	}()
	if result := full.Run(ctx); result.OK || len(result.Left) > 0 {
		t.Errorf("OK = %v and Left = %q, want an incomplete test that leaves nothing", result.OK, result.Left)
	}
	wantEmpty()
}

func TestFullTestWritesNothingThatMayBeLocked(t *testing.T) {
	t.Parallel()
	full, proxy, _ := fullTest(t, account.Locked)
	if result := full.Run(t.Context()); result.OK || proxy.Writes() > 0 {
		t.Errorf("OK = %v after %d writes, want a refusal without writes", result.OK, proxy.Writes())
	}
}

func TestFullTestOfADirectory(t *testing.T) {
	t.Parallel()
	b, dir := treetest.NewBench(t), t.TempDir()
	b.Run(exitcode.Usage, "remote", "test", dir, "--full") // nobody can be asked
	stdout, _ := b.Run(exitcode.OK, "remote", "test", dir, "--full", "--yes", "--json")
	var result probe.Result
	if err := json.Unmarshal([]byte(stdout), &result); err != nil || result.Check("odd keys").Status != probe.Passed {
		t.Errorf("remote test --full printed %s (%v), want a passed check of odd keys", stdout, err)
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("the directory has %v, %v; want nothing", left, err)
	}
}
