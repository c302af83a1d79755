//go:build integration && nightly && linux

package advice

import (
	"cmp"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
)

// TestSlowAdviceWorks plays the nightly scenarios. Each must follow the messages that exceptionsFile
// lists under its name.
func TestSlowAdviceWorks(t *testing.T) {
	all, exceptions := readSources(t), readExceptions(t)
	for _, s := range readScenarios(t, nightlyDir) {
		t.Run(s.name, func(t *testing.T) {
			busy.Parallel(t)
			advice := s.play(t, s.nightlyEnvironment(t)...)
			var followed []source
			for _, m := range all {
				if slices.ContainsFunc(advice, func(a taken) bool { return m.printed(a, all) }) {
					t.Logf("followed %s: %q", m.File, m.Text)
					followed = append(followed, m)
				}
			}
			for _, e := range exceptions {
				if e.kind == "nightly" && e.subject == s.name && !slices.ContainsFunc(followed, e.matches) {
					t.Errorf("the scenario does not follow %s: %s", e.file, e.text)
				}
			}
		})
	}
}

// nightlyEnvironment provides the tools and servers that only nightly scenarios mention.
func (s scenario) nightlyEnvironment(t *testing.T) (env []string) {
	if strings.Contains(s.script, "rclone ls") {
		needs.Tool(t, "rclone", "rclone")
		needs.Tool(t, "aws", "awscli")
	}
	if strings.Contains(s.script, "\nisolate") {
		needs.Mounts(t)
		needs.Tool(t, "ip", "iproute2")
	}
	if strings.Contains(s.script, "$MC") { // Debian's mc is a file manager.
		pinned, err := filepath.Abs(sourceRoot + "/bin/tools/mc")
		check(t, err)
		mc, err := exec.LookPath(cmp.Or(os.Getenv("BRIGADE_MC"), pinned))
		if err != nil {
			needs.Lacks(t, "mc (make tools, with micromamba)")
		}
		env = append(env, "MC="+mc)
	}
	for _, name := range []string{"minio1", "minio2"} {
		if strings.Contains(s.script, "$"+name) {
			server := servers.StartMinIO(t)
			env = append(env, name+"="+server.URL, name+"_id="+server.AccessKey, name+"_secret="+server.SecretKey)
		}
	}
	if strings.Contains(s.script, "$mutual") { // an S3 server that requires a client certificate
		target, err := url.Parse(servers.StartVersityGWWith(t, servers.S3Options{AccessKey: "advice", SecretKey: "never-print-this"}).URL)
		check(t, err)
		ca := tlstest.SelfSigned(t)
		caFile, _ := ca.Files(t)
		certFile, keyFile := ca.Issue(t).Files(t)
		env = append(env, "mutual="+ca.Serve(t, httputil.NewSingleHostReverseProxy(target), ca),
			"proxy="+tlstest.StartProxy(t, "https", ca).URL, "ca="+caFile, "client_cert="+certFile, "client_key="+keyFile)
	}
	return env
}
