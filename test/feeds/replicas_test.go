//go:build integration

package feeds

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

// sites is two MinIO servers, which mc knows as primary and standby.
type sites struct {
	t                *testing.T
	primary, standby *servers.S3Server
}

func startSites(t *testing.T) sites { return sites{t, servers.StartMinIO(t), servers.StartMinIO(t)} }

func loginURL(s *servers.S3Server) string {
	return strings.Replace(s.URL, "://", "://"+s.AccessKey+":"+s.SecretKey+"@", 1)
}

func (s sites) mc(args ...string) {
	s.t.Helper()
	path, err := exec.LookPath(cmp.Or(os.Getenv("BRIGADE_MC"), "../../bin/tools/mc"))
	if err != nil {
		needs.Lacks(s.t, "mc (make tools, with micromamba)")
	}
	cmd := exec.CommandContext(s.t.Context(), path, args...)
	cmd.Env = []string{
		"HOME=" + s.t.TempDir(), "MC_UPDATE=off", "MC_HOST_primary=" + loginURL(s.primary), "MC_HOST_standby=" + loginURL(s.standby),
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("mc %q = %v: %s", args, err, out)
	}
}

// reader returns the standby with credentials that may only list, read and listen.
func (s sites) reader() *servers.S3Server {
	policy := filepath.Join(s.t.TempDir(), "policy.json")
	check(s.t, os.WriteFile(policy, []byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow",
		"Action":["s3:ListBucket","s3:GetObject","s3:ListenBucketNotification"],"Resource":["arn:aws:s3:::*"]}]}`), 0o600))
	s.mc("admin", "user", "svcacct", "add", "standby", s.standby.AccessKey,
		"--access-key", "reader", "--secret-key", "reader-secret", "--policy", policy)
	return &servers.S3Server{URL: s.standby.URL, AccessKey: "reader", SecretKey: "reader-secret"}
}

func TestMinIOBucketReplicasMakeAFeedIncomplete(t *testing.T) {
	t.Parallel()
	s := startSites(t)
	from, to := newBucket(t, s.primary, "photos"), newBucket(t, s.standby, "photos")
	newBucket(t, s.standby, "other").put("", "direct")
	s.mc("version", "enable", "primary/photos")
	s.mc("version", "enable", "standby/photos")
	s.mc("replicate", "add", "primary/photos", "--remote-bucket", loginURL(s.standby)+"/photos")
	all, others := fsm.BucketsSpec{All: true}, fsm.BucketsSpec{All: true, Exclude: []string{"photos"}}
	feeds := map[string]struct {
		sink       *feedtest.Sink
		incomplete bool
	}{
		"bucket":           {watch(t, source(t, s.standby, "photos"), fsm.Spec{}, nil), true},
		"prefix":           {watch(t, source(t, s.standby, "photos/in/"), fsm.Spec{}, nil), true},
		"all buckets":      {watch(t, source(t, s.standby, ""), fsm.Spec{Buckets: all}, nil), true},
		"reader":           {watch(t, source(t, s.reader(), "photos"), fsm.Spec{}, nil), true},
		"webhook":          {watch(t, source(t, s.standby, "photos"), fsm.Spec{Watch: fsm.WatchSpec{Source: fsm.WatchWebhook}}, nil), true},
		"primary":          {watch(t, source(t, s.primary, "photos"), fsm.Spec{}, nil), false},
		"other prefix":     {watch(t, source(t, s.standby, "photos/out/"), fsm.Spec{}, nil), false},
		"bucket left out":  {watch(t, source(t, s.standby, ""), fsm.Spec{Buckets: others}, nil), false},
		"unversioned only": {watch(t, source(t, s.standby, "other"), fsm.Spec{}, nil), false},
	}
	for name, f := range feeds {
		if r := f.sink.AwaitLive(); r.Incomplete != "" || strings.Contains(r.Detail, "could not") {
			t.Errorf("%s: before the first replica, the feed reported %+v, want it to be live", name, r)
		}
	}

	from.put("in/", recordedKey)
	sink := feeds["bucket"].sink
	sink.Await("the replica", func(feedtest.Reports) bool {
		_, err := to.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: to.name, Key: new("in/" + recordedKey)})
		return err == nil
	})
	for name, f := range feeds {
		if r := f.sink.Check(); strings.Contains(r.Incomplete, recordedKey) != f.incomplete {
			t.Errorf("%s: the feed reported %+v, want it to be incomplete: %t", name, r, f.incomplete)
		}
	}
	to.put("", "direct")
	sink.TakeOnly("direct") // If the replica has an event, MinIO has changed.
	if r := watch(t, source(t, s.standby, "photos"), fsm.Spec{}, nil).AwaitLive(); r.Incomplete == "" {
		t.Errorf("a new feed reported %+v, want it to be incomplete from the start", r)
	}
}

func TestMinIOOldAndHiddenReplicasMakeAFeedIncomplete(t *testing.T) {
	t.Parallel()
	s := startSites(t)
	from, to := newBucket(t, s.primary, "photos"), newBucket(t, s.standby, "photos")
	s.mc("version", "enable", "primary/photos")
	s.mc("version", "enable", "standby/photos")
	s.mc("replicate", "add", "primary/photos", "--remote-bucket", loginURL(s.standby)+"/photos")
	to.put("old/", "direct")
	from.put("hidden/", "replica")
	monthAgo := smithyhttp.SetHeaderValue("X-Minio-Source-Mtime", time.Now().AddDate(0, -1, 0).Format(time.RFC3339))
	old := &s3.PutObjectInput{Bucket: from.name, Key: new("old/replica")}
	_, err := from.PutObject(t.Context(), old, s3.WithAPIOptions(monthAgo))
	check(t, err)
	sink := watch(t, source(t, s.standby, "photos"), fsm.Spec{}, nil)
	for _, key := range []string{"old/replica", "hidden/replica"} {
		sink.Await(key, func(feedtest.Reports) bool {
			_, err := to.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: to.name, Key: &key})
			return err == nil
		})
	}
	s.mc("rm", "standby/photos/hidden/replica")

	for path, spec := range map[string]fsm.Spec{"photos/old/": {}, "photos/hidden/": {Versions: fsm.VersionsAll}} {
		r := watch(t, source(t, s.standby, path), spec, nil).AwaitLive()
		if !strings.Contains(r.Incomplete, `"replica"`) {
			t.Errorf("%s: the feed reported %+v, want it to be incomplete and to name the replica", path, r)
		}
	}
	r := watch(t, source(t, s.primary, "photos"), fsm.Spec{Versions: fsm.VersionsAll}, nil).AwaitLive()
	if r.Incomplete != "" || r.Detail != "" {
		t.Errorf("the primary's feed reported %+v, want it to be live", r)
	}
}

// A replicated deletion leaves no sign, so only a bucket without versioning is known to receive none.
func TestMinIOVersioningMakesACutoverCompare(t *testing.T) {
	t.Parallel()
	server := servers.StartMinIO(t)
	s := sites{t, server, server}
	newBucket(t, server, "photos")
	newBucket(t, server, "plain")
	s.mc("version", "enable", "standby/photos")
	for path, want := range map[string]bool{"photos": true, "plain": false, "": true} {
		sink := watch(t, source(t, server, path), fsm.Spec{Buckets: fsm.BucketsSpec{All: path == ""}}, nil)
		sink.AwaitLive()
		if r := sink.Check(); (r.Doubt != "") != want || r.Incomplete != "" {
			t.Errorf("%q: the feed reported %+v, want it to be live, with a doubt: %t", path, r, want)
		}
	}
}

func TestMinIOSiteReplicationMakesAFeedIncomplete(t *testing.T) {
	t.Parallel()
	s := startSites(t)
	s.mc("admin", "replicate", "add", "primary", "standby")
	newBucket(t, s.primary, "photos")
	if r := watch(t, source(t, s.standby, "photos"), fsm.Spec{}, nil).AwaitLive(); !strings.Contains(r.Incomplete, "site replication") {
		t.Errorf("the feed reported %+v, want it to be incomplete before the first replica", r)
	}
}
