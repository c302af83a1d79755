package tree_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/sink"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

func wantText(t *testing.T, got string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(got, want) {
			t.Errorf("output = %q, want it to contain %q", got, want)
		}
	}
}

func TestRemotesInVariables(t *testing.T) {
	t.Parallel()
	s := sink.New(sink.Options{Keep: 1 << 20})
	endpoint := fakehttp.Start(t, s)
	b := treetest.NewBench(t)
	for key, value := range map[string]string{
		"TYPE": "s3", "ENDPOINT": endpoint, "ACCESS_KEY_ID": "key", "SECRET_ACCESS_KEY": "hidden", "STORAGE_KLASS": "x",
	} {
		b.Env["RCLONE_CONFIG_SPACES_"+key] = value
	}
	b.Env["MC_HOST_nas"] = strings.Replace(endpoint, "://", "://key:hidden@", 1)

	_, warnings := b.Run(exitcode.OK, "copy", b.Src, "spaces:one")
	wantText(t, warnings, "RCLONE_CONFIG_SPACES_STORAGE_KLASS")
	b.Run(exitcode.OK, "copy", b.Src, "nas:two")
	if one, two := len(s.Sizes("one")), len(s.Sizes("two")); one != 10 || two != 10 {
		t.Errorf("the buckets have %d and %d objects, want 10 each", one, two)
	}
	list, _ := b.Run(exitcode.OK, "remote", "list", "--json")
	if wantText(t, list, `"spaces"`, `"nas"`); strings.Contains(list, "hidden") {
		t.Errorf("remote list printed a secret: %s", list)
	}

	b.Run(exitcode.OK, "remote", "add", "spaces", "--endpoint", endpoint, "--access-key", "key", "--secret-key", "file:"+filepath.Join(b.Src, "d", "0"))
	_, warnings = b.Run(exitcode.OK, "ls", "spaces:one")
	wantText(t, warnings, "variables are ignored", "RCLONE_CONFIG_SPACES_ENDPOINT")
}

// This test sends no requests, because they would go to Amazon.
func TestRemoteWithKeysIgnoresTheAWSConfiguration(t *testing.T) {
	other := "http://" + treetest.ClosedPort(t)
	t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL", other)
	t.Setenv("TEST_SECRET", "secret")
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "remote", "add", "keys", "--access-key", "AKIAEXAMPLE", "--secret-key", "env:TEST_SECRET")
	b.Run(exitcode.OK, "remote", "add", "ambient")
	list, _ := b.Run(exitcode.OK, "remote", "list")
	for name, want := range map[string]string{"keys": "https://s3.us-east-1.amazonaws.com", "ambient": other} {
		wantText(t, list, want)
		side, err := b.App.Jobs().RemoteSide(store.RoleSource, name+":bucket")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s3.Endpoint(t.Context(), side.Config()); got != want {
			t.Errorf("Endpoint(%s) = %q, %v, want %q", name, got, err, want)
		}
	}
}

func TestNewDirectoryNamedLikeARemote(t *testing.T) {
	b := treetest.NewBench(t)
	t.Chdir(b.Dir)
	b.Run(exitcode.OK, "remote", "add", "nas", "--endpoint", "http://"+treetest.ClosedPort(t))
	_, warnings := b.Run(exitcode.OK, "copy", b.Src, "nas/bucket/dir", "--quiet")
	wantText(t, warnings, "write nas:bucket/dir for the remote")
	_, warnings = b.Run(exitcode.OK, "mv", "-r", b.Src, "nas/bucket/again", "--quiet", "--dry-run")
	wantText(t, warnings, "write nas:bucket/again")
	if _, warnings = b.Run(exitcode.OK, "copy", b.Src, "./nas/other", "--quiet"); warnings != "" {
		t.Errorf("copy to ./nas/other printed %q, want no warning", warnings)
	}
}

func TestMissingBucketNamesTheFlagThatCreatesIt(t *testing.T) {
	t.Parallel()
	endpoint := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<Error><Code>NoSuchBucket</Code></Error>", http.StatusNotFound)
	}))
	b := treetest.NewBench(t)
	bucket := "s3://absent/?anonymous=true&endpoint=" + endpoint
	for want, commands := range map[bool][][]string{
		true:  {{"copy", b.Src, bucket}, {"sync", b.Src, bucket, "--dry-run"}},
		false: {{"copy", bucket, b.Dst}, {"check", b.Src, bucket}, {"ls", bucket}},
	} {
		for _, args := range commands {
			if _, message := b.Run(exitcode.Fatal, args...); strings.Contains(message, "--create-bucket") != want {
				t.Errorf("brigade %q printed %q; naming --create-bucket should be %t", args, message, want)
			}
		}
	}
}

func TestSmallCopyPrintsTwoLinesOnATerminal(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for i, c := range []struct {
		terminal, brief bool
		flags           []string
	}{{true, true, nil}, {true, true, []string{"--exclude", "d/1"}}, {false, false, nil}, {true, false, []string{"-v"}}} {
		b.App.Terminals.Out = c.terminal
		out, _ := b.Run(exitcode.OK, append([]string{"copy", b.Src, filepath.Join(b.Dst, string(rune('a'+i)))}, c.flags...)...)
		if lines := strings.Count(out, "\n"); (lines == 2) != c.brief || strings.Contains(out, "verification:") == c.brief {
			t.Errorf("copy %+v printed:\n%s", c, out)
		}
	}
}

func TestMigrationReportNamesTheStateDirectory(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	state, report := filepath.Join(b.Dir, "my state"), filepath.Join(b.Dir, "report.html")
	b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--id=-old", "--state-dir", state)
	b.Run(exitcode.OK, "ctl", "report", "--state-dir", state, "--output", report, "--", "-old")
	out, _ := b.Run(exitcode.OK, "verify-report", report)
	wantText(t, out, "brigade ctl report --state-dir '"+state+"' --output -old.csv -- -old")
}
