//go:build integration && figures

package rclone_test

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

// TestMinIOBucketsAreCopiedTwiceAsFast compares brigade copy --all-buckets with a loop that runs
// rclone once per bucket. Every run has a new destination, the programs take turns, and the medians
// are compared. rclone has the flags that tools/bench gives it for small objects.
func TestMinIOBucketsAreCopiedTwiceAsFast(t *testing.T) {
	const buckets, objectsPerBucket, rounds = 200, 10, 3
	rclone := needs.Tool(t, cmp.Or(os.Getenv("BRIGADE_RCLONE"), "rclone"), "rclone")
	src := servers.StartMinIO(t)
	plan := account.Plan{Seed: 1, Buckets: buckets, Versions: buckets * objectsPerBucket, Kinds: []account.Kind{account.Unversioned}}
	must(t, account.New(src).Fill(t.Context(), plan))
	source, err := account.New(src).Read(t.Context(), "")
	must(t, err)

	copiers := map[string]func(t *testing.T, dst *servers.S3Server){
		"brigade": func(t *testing.T, dst *servers.S3Server) {
			env := slices.Concat([]string{"XDG_STATE_HOME=" + t.TempDir()},
				driver.Credentials(src.AccessKey, src.SecretKey, "SRC"), driver.Credentials(dst.AccessKey, dst.SecretKey, "DST"))
			_, err := driver.Program{Path: brigadePath, Env: env}.Output(t.Context(),
				"copy", "s3://?endpoint="+src.URL, "s3://?endpoint="+dst.URL, "--all-buckets", "--quiet")
			must(t, err)
		},
		"rclone": func(t *testing.T, dst *servers.S3Server) {
			env := slices.Concat([]string{"RCLONE_CONFIG="}, rcloneRemote("SRC", src), rcloneRemote("DST", dst))
			for i := range buckets {
				_, err := driver.Program{Path: rclone, Env: env}.Output(t.Context(), "copy", "src:"+plan.Name(i), "dst:"+plan.Name(i),
					"--transfers", "64", "--checkers", "64", "--fast-list", "--use-server-modtime", "--quiet")
				must(t, err)
			}
		},
	}
	took := map[string][]time.Duration{}
	for range rounds {
		for _, name := range []string{"brigade", "rclone"} {
			t.Run(name, func(t *testing.T) {
				dst := servers.StartMinIO(t)
				began := time.Now()
				copiers[name](t, dst)
				took[name] = append(took[name], time.Since(began).Round(time.Millisecond))
				got, err := account.New(dst).Read(t.Context(), "")
				must(t, err)
				// rclone copies user metadata only on request.
				differences := slices.DeleteFunc(account.Diff(source, got, account.Options{}), func(d account.Difference) bool {
					return name == "rclone" && d.Field == account.FieldMetadata
				})
				if len(differences) > 0 {
					t.Errorf("the copy has %s", account.Summary(differences))
				}
			})
			if t.Failed() {
				return
			}
		}
	}
	median := func(name string) float64 {
		return slices.Sorted(slices.Values(took[name]))[len(took[name])/2].Seconds()
	}
	ratio := median("rclone") / median("brigade")
	t.Logf("%d buckets of %d objects: %v; brigade is %.1f times as fast", buckets, objectsPerBucket, took, ratio)
	if ratio < 2 {
		t.Errorf("brigade is %.1f times as fast as the rclone loop, want at least 2", ratio)
	}
}

// rcloneRemote returns the environment variables that define a remote.
func rcloneRemote(name string, s *servers.S3Server) (env []string) {
	for key, value := range map[string]string{
		"TYPE": "s3", "PROVIDER": "Minio", "ENDPOINT": s.URL, "REGION": s.Region,
		"ACCESS_KEY_ID": s.AccessKey, "SECRET_ACCESS_KEY": s.SecretKey,
	} {
		env = append(env, fmt.Sprintf("RCLONE_CONFIG_%s_%s=%s", name, key, value))
	}
	return env
}
