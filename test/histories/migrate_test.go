//go:build integration

package histories_test

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// twoServers is a machine with the remotes old and new. The old server has the buckets plain, with a
// policy, vault, with Object Lock, and empty. The first two have had the keys a and b written twice.
type twoServers struct {
	t        *testing.T
	program  driver.Program
	old, new *account.Client
}

func newTwoServers(t *testing.T, src, dst *servers.S3Server) *twoServers {
	m := &twoServers{t, programIn(t.TempDir()), account.New(src), account.New(dst)}
	for name, s := range map[string]*servers.S3Server{"old": src, "new": dst} {
		m.program.Env = append(m.program.Env, name+"_AK="+s.AccessKey, name+"_SK="+s.SecretKey)
		m.run(0, "remote", "add", name, "--endpoint", s.URL, "--region", s.Region,
			"--access-key", "env:"+name+"_AK", "--secret-key", "env:"+name+"_SK")
	}
	for bucket, kind := range map[string]account.Kind{"plain": account.Unversioned, "vault": account.Locked, "empty": account.Unversioned} {
		must(t, m.old.CreateBucket(t.Context(), bucket, kind))
	}
	must(t, m.old.SetSetting(t.Context(), "plain", account.Policy, 1))
	for _, text := range []string{"one", "two"} {
		m.put(m.old, "a", text)
		m.put(m.old, "b", text)
	}
	return m
}

func (m *twoServers) put(c *account.Client, key, text string) {
	for _, bucket := range []string{"plain", "vault"} {
		_, err := c.Put(m.t.Context(), bucket, key, account.Object{Data: []byte(text), ContentType: "text/plain"})
		must(m.t, err)
	}
}

// run runs a command, checks its exit code and returns its standard output.
func (m *twoServers) run(want int, args ...string) []byte {
	m.t.Helper()
	var out, log bytes.Buffer
	cmd := m.program.Command(m.t.Context(), args...)
	cmd.Stdout, cmd.Stderr = &out, &log
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != want {
		m.t.Fatalf("%q: %v, want exit code %d\n%s%s", args, err, want, &out, &log)
	}
	return out.Bytes()
}

// finish runs migrate --final, and checks that the given codes are listed as staying behind.
func (m *twoServers) finish(destination string, codes ...string) {
	m.t.Helper()
	var result struct{ Job client.Job }
	must(m.t, json.Unmarshal(m.run(0, "migrate", "old:", destination, "--final", "--yes", "--json"), &result))
	for _, code := range codes {
		if !slices.ContainsFunc(result.Job.Leftovers, func(l client.Leftover) bool { return l.Code == code }) {
			m.t.Errorf("%+v stays behind, want %s among it", result.Job.Leftovers, code)
		}
	}
}

func TestMigrateDefersSettingsAndThenProtects(t *testing.T) {
	t.Parallel()
	m, ctx := newTwoServers(t, servers.StartVersityGW(t), servers.StartVersityGW(t)), t.Context()
	hasPolicy := func() bool {
		settings, err := m.new.ReadSettings(ctx, "plain")
		must(t, err)
		return settings[account.Policy] != ""
	}
	m.run(0, "migrate", "old:", "new:")
	if hasPolicy() {
		t.Error("the destination has the policy before --final")
	}
	m.finish("new:")
	if !hasPolicy() {
		t.Error("the destination lacks the policy after --final")
	}

	m.put(m.new, "a", "from an application")
	m.put(m.new, "c", "from an application")
	must(t, m.new.Delete(ctx, "plain", "b", ""))
	must(t, m.new.Delete(ctx, "vault", "b", ""))
	m.put(m.old, "a", "late")
	want, err := m.new.Read(ctx, "")
	must(t, err)
	m.run(4, "migrate", "old:", "new:", "--yes", "--set", "delete.max_share=100%")
	m.run(4, "migrate", "old:plain", "new:plain", "--yes")
	got, err := m.new.Read(ctx, "")
	must(t, err)
	if differences := account.Diff(want, got, account.Options{}); len(differences) > 0 {
		t.Errorf("a migration after --final changed the destination: %s", account.Summary(differences))
	}
	_, err = m.old.S3.DeleteBucketPolicy(ctx, &s3.DeleteBucketPolicyInput{Bucket: new("plain")})
	must(t, err)
	m.run(4, "migrate", "old:", "new:", "--yes")
	m.run(4, "migrate", "old:", "new:", "--yes", "--final")
	if !hasPolicy() {
		t.Error("a migration after --final removed the policy that applications rely on")
	}
}

// site is a bucket of both servers that may have one of the rules that publish, expire or lock objects.
type site struct {
	*twoServers
	rule string
}

// forEachRule runs test with an old server whose bucket "site" has one object, and no rule yet.
func forEachRule(t *testing.T, test func(*testing.T, site)) {
	for rule, start := range map[string]func(testing.TB) *servers.S3Server{
		account.Policy: servers.StartVersityGW, account.Retention: servers.StartVersityGW, account.Lifecycle: servers.StartMinIO,
	} {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()
			s := site{newTwoServers(t, start(t), start(t)), rule}
			must(t, s.old.CreateBucket(t.Context(), "site", account.Locked))
			s.write("first")
			test(t, s)
		})
	}
}

func (s site) write(key string) {
	_, err := s.old.Put(s.t.Context(), "site", key, account.Object{Data: []byte(key), ContentType: "text/plain"})
	must(s.t, err)
}

func (s site) addRule() {
	if s.rule != account.Policy {
		must(s.t, s.old.SetSetting(s.t.Context(), "site", s.rule, 1))
		return
	}
	policy := `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::site/*"}]}`
	_, err := s.old.S3.PutBucketPolicy(s.t.Context(), &s3.PutBucketPolicyInput{Bucket: new("site"), Policy: &policy})
	must(s.t, err)
}

func (s site) removeRule() {
	var err error
	switch ctx, bucket := s.t.Context(), new("site"); s.rule {
	case account.Policy:
		_, err = s.old.S3.DeleteBucketPolicy(ctx, &s3.DeleteBucketPolicyInput{Bucket: bucket})
	case account.Lifecycle:
		_, err = s.old.S3.DeleteBucketLifecycle(ctx, &s3.DeleteBucketLifecycleInput{Bucket: bucket})
	default:
		_, err = s.old.S3.PutObjectLockConfiguration(ctx, &s3.PutObjectLockConfigurationInput{
			Bucket: bucket, ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled},
		})
	}
	must(s.t, err)
}

func (s site) wantRule(want bool, when string) {
	s.t.Helper()
	if got, err := s.new.ReadSettings(s.t.Context(), "site"); (got[s.rule] != "") != want || err != nil {
		s.t.Fatalf("%s, the copy has the settings %v, %v; want %s: %t", when, got, err, s.rule, want)
	}
}

func (s site) migrate(want int, args ...string) []byte {
	s.t.Helper()
	return s.run(want, append([]string{"migrate", "old:", "new:", "--yes", "--set", "buckets.include=[site,plain]",
		"--set", "buckets.existing=keep"}, args...)...)
}

func TestMigrateInstallsRulesOnlyOnceItHasSucceeded(t *testing.T) {
	t.Parallel()
	forEachRule(t, func(t *testing.T, s site) {
		s.addRule()
		must(t, s.new.CreateBucket(t.Context(), "plain", account.Unversioned))
		_, err := s.new.Put(t.Context(), "plain", "extra", account.Object{Data: []byte("x"), ContentType: "text/plain"})
		must(t, err)
		must(t, s.new.CreateBucket(t.Context(), "vault", account.Enabled)) // It cannot hold the locks.
		s.migrate(3, "--final", "--set", "unsupported=fail", "--set", "buckets.include=[site,vault]")
		s.wantRule(false, "after a pass that failed in another bucket")
		s.migrate(4, "--final", "--delete=off")
		s.wantRule(false, "after a failed check")
		must(t, s.new.Delete(t.Context(), "plain", "extra", ""))
		s.migrate(0, "--final")
		s.wantRule(true, "after success")

		var job client.Job
		must(t, json.Unmarshal(s.migrate(0, "--release", "--json", "--set", "buckets.exclude=site"), &job))
		if slices.ContainsFunc(job.Leftovers, func(l client.Leftover) bool { return l.Code == "bucket.rules" && l.Bucket == "site" }) {
			t.Errorf("%+v stays behind, want no rules of a bucket that is still protected among it", job.Leftovers)
		}
		s.wantRule(true, "after another bucket was released")
		s.migrate(0, "--release")
		s.wantRule(false, "after a rehearsal")
	})
}

func TestMigrateCopiesNothingUnderARuleThatTheSourceHasDropped(t *testing.T) {
	t.Parallel()
	forEachRule(t, func(t *testing.T, s site) {
		s.addRule()
		s.migrate(0, "--final")
		s.removeRule()
		s.write("late")
		s.migrate(3, "--final")
		s.wantRule(true, "after a repetition")
		if keys, err := s.new.List(t.Context(), "site"); len(keys) != 1 || err != nil {
			t.Errorf("the copy has %v, %v; want only the first object", keys, err)
		}
	})
}

func TestMigrateInstallsNoRuleOverWhatApplicationsWrote(t *testing.T) {
	t.Parallel()
	forEachRule(t, func(t *testing.T, s site) {
		s.migrate(0, "--final")
		s.addRule()
		_, err := s.new.Put(t.Context(), "site", "private", account.Object{Data: []byte("x"), ContentType: "text/plain"})
		must(t, err)
		s.migrate(0)
		s.migrate(4, "--final")
		s.wantRule(false, "after a repetition")
	})
}

func TestMigrateReportsProtectedTagsAndHoldsAsConflicts(t *testing.T) {
	t.Parallel()
	m := newTwoServers(t, servers.StartVersityGW(t), servers.StartVersityGW(t))
	m.finish("new:")
	tag := types.Tag{Key: aws.String("public"), Value: aws.String("no")}
	for _, name := range []string{"plain", "vault"} {
		bucket{Client: m.old, t: t, name: name}.retag("a", nil, tag)
	}
	_, err := m.new.S3.PutObjectLegalHold(t.Context(), &s3.PutObjectLegalHoldInput{
		Bucket: aws.String("vault"), Key: aws.String("b"),
		LegalHold: &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOn},
	})
	must(t, err)
	var result struct{ Job client.Job }
	must(t, json.Unmarshal(m.run(4, "migrate", "old:", "new:", "--final", "--yes", "--json"), &result))
	if got := result.Job.Objects.Conflicts; got != 3 {
		t.Errorf("the second --final found %d conflicts, want 3", got)
	}
	m.run(0, "migrate", "old:", "new:", "--final", "--yes", "--release")
}

func TestMigrateAsksBeforeItPublishesWhatTheSourceHasDeleted(t *testing.T) {
	t.Parallel()
	m, ctx := newTwoServers(t, servers.StartVersityGW(t), servers.StartVersityGW(t)), t.Context()
	for _, bucket := range []string{"older", "purged"} {
		must(t, m.old.CreateBucket(ctx, bucket, account.Enabled))
		policy := `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + bucket + `/*"}]}`
		_, err := m.old.S3.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy})
		must(t, err)
	}
	for _, o := range [][3]string{{"older", "k", "secret"}, {"older", "k", "new"}, {"purged", "k", "secret"}, {"purged", "other", "new"}} {
		_, err := m.old.Put(ctx, o[0], o[1], account.Object{Data: []byte(o[2]), ContentType: "text/plain"})
		must(t, err)
	}
	finish := func(code int, retained string, public []string, wants ...string) {
		t.Helper()
		m.run(code, "migrate", "old:", "new:", "--final", "--yes", "--set", "delete.max_share=100%", "-o", "report.html",
			"--set", "buckets.retained="+retained)
		for _, bucket := range []string{"older", "purged"} {
			wantPolicy := slices.Contains(public, bucket)
			settings, err := m.new.ReadSettings(ctx, bucket)
			must(t, err)
			if got := settings[account.Policy]; (got != "") != wantPolicy {
				t.Errorf("the copy of %s has the policy %q, want one: %t", bucket, got, wantPolicy)
			}
		}
		page, err := os.ReadFile(filepath.Join(m.program.Dir, "report.html"))
		must(t, err)
		output.Contains(t, "the report", string(page), append(wants, "1 bucket no longer exists at the source")...)
	}
	m.run(0, "migrate", "old:", "new:")
	for _, bucket := range []string{"older", "purged"} {
		keys, err := m.old.List(ctx, bucket)
		must(t, err)
		for _, v := range keys["k"] {
			if v.Size == int64(len("secret")) {
				must(t, m.old.Delete(ctx, bucket, "k", v.ID))
			}
		}
	}
	_, err := m.old.S3.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: new("empty")})
	must(t, err)
	finish(4, "ask", nil, "2 destination buckets keep versions")
	finish(0, "withhold", nil, "The public policy of 2 buckets was not installed") // The purged key now has a delete marker.
	finish(0, "publish", []string{"older", "purged"})
}

func TestMigrateLeavesBehindWhatAnExistingBucketLacks(t *testing.T) {
	t.Parallel()
	m := newTwoServers(t, servers.StartVersityGW(t), servers.StartVersityGW(t))
	must(t, m.new.CreateBucket(t.Context(), "vault", account.Enabled))
	m.run(3, "migrate", "old:", "new:", "--yes", "--set", "unsupported=fail")
	m.finish("new:", "object.retention")
}

func TestMigrateToGarage(t *testing.T) {
	t.Parallel()
	dst := servers.StartGarage(t)
	newTwoServers(t, servers.StartVersityGW(t), dst).finish("new:", "object.versions", "object.retention", "bucket.policy")
}

func TestServerToADirectory(t *testing.T) {
	t.Parallel()
	src := servers.StartVersityGW(t)
	m := newTwoServers(t, src, src)
	if got, want := string(m.run(0, "ls", "old:", "--all-buckets")), "plain/a\nplain/b\nvault/a\nvault/b\n"; got != want {
		t.Errorf("ls --all-buckets printed %q, want %q", got, want)
	}
	var size struct {
		Objects, Bytes int
		Buckets        []any
	}
	must(t, json.Unmarshal(m.run(0, "size", "old:", "--json"), &size))
	if size.Objects != 4 || size.Bytes != 12 || len(size.Buckets) != 3 {
		t.Errorf("size = %+v, want 4 objects with 12 bytes in 3 buckets", size)
	}

	const dir = "back up"
	m.run(0, "copy", "old:", "./"+dir, "--all-buckets")
	must(t, m.old.Delete(t.Context(), "plain", "b", ""))
	m.run(4, "check", "old:", "./"+dir, "--all-buckets")
	m.run(0, "migrate", "old:", "./"+dir, "--yes", "--set", "delete.max_share=100%")
	m.finish("./"+dir, "object.versions", "bucket.policy")
	var got []string
	must(t, fs.WalkDir(os.DirFS(filepath.Join(m.program.Dir, dir)), ".", func(path string, _ fs.DirEntry, err error) error {
		got = append(got, path)
		return err
	}))
	if want := []string{".", "empty", "plain", "plain/a", "vault", "vault/a", "vault/b"}; !slices.Equal(got, want) {
		t.Errorf("the directory has %q, want %q", got, want)
	}
}
