package foreign_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

func TestRemotesInTheEnvironment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "rclone.conf")
	if err := os.WriteFile(file, []byte("[filed]\ntype = s3\nendpoint = file.invalid\naccess_key_id = K\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const own = "R_NAS_TYPE=s3 R_NAS_ACCESS_KEY_ID=K R_NAS_SECRET_ACCESS_KEY=SECRETone "
	for _, c := range []struct{ variables, name, want string }{
		{own + "R_NAS_ENDPOINT=http://a.invalid", "nas", "s3://b/?endpoint=http://a.invalid K SECRETone"},
		{own + "RCLONE_S3_ENDPOINT=all.invalid", "NAS", "s3://b/?endpoint=all.invalid K SECRETone"},
		{own + "RCLONE_S3_ENDPOINT=all.invalid R_NAS_ENDPOINT=a.invalid", "nas", "s3://b/?endpoint=a.invalid K SECRETone"},
		{own + "R_NAS_2_TYPE=s3 R_NAS_2_ENDPOINT=a.invalid", "nas", "s3://b/ K SECRETone"},
		{own + "R_SHORT_TYPE=alias R_SHORT_REMOTE=nas:", "short", "s3://b/ K SECRETone"},
		{own + "R_NAS_PROVIDER=Minio", "nas", "RCLONE_CONFIG_NAS_PROVIDER: nas: the endpoint is missing"},
		{own + "R_NAS_TYPE=crypt", "nas", "RCLONE_CONFIG_NAS_TYPE: nas: a crypt remote"},
		{own, "other", "none"},
		{own, "filed", "none"},
		{"R_FILED_SECRET_ACCESS_KEY=SECRETone", "filed", "s3://b/?endpoint=file.invalid K SECRETone"},
		{"R_FILED_SECRET_ACCESS_KEY=SECRETone RCLONE_S3_ENDPOINT=all.invalid", "filed", "s3://b/?endpoint=all.invalid K SECRETone"},
		{"MC_HOST_nas=http://K:SECRETone/@+@a.invalid:9000", "nas", "s3://b/?endpoint=http://a.invalid:9000 K SECRETone/@+"},
		{"MC_HOST_nas=http://K:SECRETone:SECRETtoken@a.invalid", "nas", "s3://b/?endpoint=http://a.invalid K SECRETone SECRETtoken"},
		{"MC_HOST_nas=K:SECRETone@a.invalid", "nas", "MC_HOST_nas: expected"},
	} {
		env := foreign.NewEnvironment(strings.Fields(strings.ReplaceAll(c.variables, "R_", "RCLONE_CONFIG_")))
		env["RCLONE_CONFIG"] = file
		def, warnings, err := env.Lookup(job.Providers(), c.name)
		got := "none"
		if err != nil {
			got = err.Error()
		} else if def != nil {
			got = summary(def)
		}
		if got != c.want && (err == nil || !strings.HasPrefix(got, c.want)) || warnings != nil || secretText.MatchString(fmt.Sprint(err)) {
			t.Errorf("Lookup(%s) with %s = %s, warnings %q, want %s", c.name, c.variables, got, warnings, c.want)
		}
	}
}

func TestImportAllocatesInProportionToTheFile(t *testing.T) {
	const n = 2000
	repeat := func(format string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, format, i)
		}
		return b.String()
	}
	for tool, text := range map[foreign.Tool]string{
		foreign.Ossutil: "[Credentials]\nendpoint=http://a.invalid\n" + repeat("k%d=1\n") + "[Bucket-Endpoint]\n" + repeat("bk%d=a.invalid\n"),
		foreign.Coscli:  "cos:\n  base:\n" + repeat("    k%d: 1\n") + "  buckets:\n" + repeat("  - name: bk%d\n"),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		config, err := foreign.Parse(tool, "file", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		_, warnings, _ := config.Import(job.Providers(), "bk1")
		runtime.ReadMemStats(&after)
		if used, limit := after.TotalAlloc-before.TotalAlloc, uint64(2000*len(text)); used > limit || len(warnings) > 100 {
			t.Errorf("importing from %s allocated %d bytes and gave %d warnings, want at most %d and 100", tool, used, len(warnings), limit)
		}
	}
}
