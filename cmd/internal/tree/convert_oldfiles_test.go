package tree_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/conf/ossimport"
	"github.com/bucketbrigade/brigade/conf/osstransfer"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	"github.com/bucketbrigade/brigade/test/output"
)

// oldFile writes a file of key=value lines, and gives its name.
func oldFile(b *treetest.Bench, name string, values map[string]string) string {
	b.T.Helper()
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(&text, "%s=%s\r\n", key, values[key])
	}
	name = filepath.Join(b.Dir, "conf", name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		b.T.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text.String()), 0o600); err != nil {
		b.T.Fatal(err)
	}
	return name
}

// TestSubmitOfOssimport gives a cluster the job file of ossimport, whose destination is a bucket of OSS, and compares both sides by another.
func TestSubmitOfOssimport(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	server, account, endpoint := fakeoss.Start(t)
	server.NewBucket("archive")
	n.App.Stores["oss"] = job.Providers()["oss"]
	values := map[string]string{
		"jobName": "photos_2019", "srcType": "local", "srcPrefix": n.Src + "/", "destDomain": endpoint, "destBucket": "archive", "destPrefix": "old/",
		"destAccessKey": account.AccessKey, "destSecretKey": `"` + account.SecretKey + `"`, "isIncremental": "true", "taskObjectCountLimit": "3",
	}
	file := oldFile(n.Bench, "job.cfg", values)
	out, errs := n.Run(exitcode.OK, "ctl", "submit", file)
	output.Contains(t, "submit", out, "photos_2019 submitted")
	output.Contains(t, "submit", errs, "job.cfg:", "isIncremental: brigade import runs a single pass")
	n.Reaches("photos_2019", fsm.Waiting) // for its next pass
	if copied := n.Status("photos_2019").Objects.Copied; copied != 10 {
		t.Errorf("%d objects are copied", copied)
	}
	values["jobName"], values["jobType"] = "audit_2019", "audit"
	audit := oldFile(n.Bench, "audit.cfg", values)
	n.Run(exitcode.OK, "ctl", "submit", audit)
	n.Reaches("audit_2019", fsm.Waiting)
	n.Run(exitcode.OK, "ctl", "edit", "audit_2019", "-f", audit)
	out, _ = n.Run(exitcode.OK, "ctl", "look", "audit_2019")
	output.Contains(t, "look", out, "verify", "oss://archive/old/")
	if strings.Contains(out+errs+n.Log.String(), account.SecretKey) {
		t.Error("the secret is shown")
	}
}

// TestImportOfOldFiles runs jobs of both tools, from a folder and from lists whose lines have another form than Brigade's.
func TestImportOfOldFiles(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores["urllist"] = job.Providers()["urllist"]
	folder := map[string]string{"jobName": "photos", "srcType": "local", "srcPrefix": b.Src + "/", "destType": "nas", "destMountDir": b.Dst + "/"}
	file := oldFile(b, "local_job.cfg", folder)
	b.Run(exitcode.OK, "import", file)
	b.CheckCopied()
	out, _ := b.Run(exitcode.OK, "import", file)
	output.Contains(t, "again", out, "pass 2 finished")

	web := httptest.NewServer(http.FileServer(http.Dir(b.Src)))
	t.Cleanup(web.Close)
	list := filepath.Join(b.Dir, "http.list")
	if err := os.WriteFile(list, []byte(web.URL+"/d/   1\r\n"+web.URL+"/    d/2\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(b.Dir, "web") + "/"
	file = oldFile(b, "http.cfg", map[string]string{"jobName": "from_web", "srcType": "http", "httpListFilePath": list, "destType": "nas", "destMountDir": to})
	b.Run(exitcode.OK, "import", "--dry-run", file)
	for range 2 { // the second run knows the job again
		b.Run(exitcode.OK, "import", file)
	}
	for name, want := range map[string]string{"1": "content 1", "d/2": "content 2"} {
		if got, err := os.ReadFile(to + name); err != nil || string(got) != want {
			t.Errorf("ReadFile(%s) = %q, %v; want %q", name, got, err, want)
		}
	}

	keys := filepath.Join(b.Dir, "keys.txt")
	if err := os.WriteFile(keys, []byte(fmt.Sprintf("%s/d/3\t9\n%s/d/4\t9\ttimed out\n", b.Src, b.Src)), 0o600); err != nil {
		t.Fatal(err)
	}
	to = filepath.Join(b.Dir, "listed")
	for _, args := range [][]string{{"--dry-run"}, nil, nil} {
		b.Run(exitcode.OK, append([]string{"import", b.Src, to, "--id", "listed", "--set", "filter.keys_from=" + keys + "?cut=" + url.QueryEscape(b.Src+"/")}, args...)...)
	}
	if got, err := os.ReadFile(filepath.Join(to, "d", "4")); err != nil || string(got) != "content 4" {
		t.Errorf(`ReadFile(d/4) = %q, %v; want "content 4"`, got, err)
	}
}

func TestConvert(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := oldFile(b, "job.cfg", map[string]string{
		"srcType": "local", "srcPrefix": "/data/photos/", "destDomain": "http://oss-cn-hangzhou.aliyuncs.com", "destBucket": "archive",
		"destAccessKey": "id", "destSecretKey": "hidden=", "scanThreadCount": "20",
	})
	oldFile(b, "sys.properties", map[string]string{"workerMaxThroughput(KB/s)": "2048", "workerTaskThreadNum": "60", "workerPassword": "hidden"})
	out, _ := b.Run(exitcode.OK, "convert", file)
	output.Contains(t, "convert", out, "/data/photos/", "oss://archive/", "bandwidth: ", "2048KiB", "scanThreadCount: has no effect", "BRIGADE_DST_SECRET_KEY")
	if strings.Contains(out, "hidden") {
		t.Errorf("the secret is shown:\n%s", out)
	}
	out, _ = b.Run(exitcode.OK, "convert", "--secrets", file)
	output.Contains(t, "convert --secrets", out, `secret_key: "hidden="`)

	out, _ = b.Run(exitcode.OK, "convert", filepath.Join(b.Dir, "conf", "sys.properties"))
	output.Contains(t, "sys.properties", out, "concurrency: 60", "limits.bandwidth: 2048KiB", "workerPassword: has no effect", "only brigade deploy uses this key")
	if strings.Contains(out, "hidden") {
		t.Errorf("the password is shown:\n%s", out)
	}
	out, _ = b.Run(exitcode.OK, "convert", oldFile(b, "ts.cfg", map[string]string{"max-worker-num": "3", "msg_from": "a@example.com:hidden", "msg_to": "b@example.com"}))
	output.Contains(t, "ts.cfg", out, "brigade ctl set max-worker-num=3 mail.from=a@example.com mail.user=a@example.com mail.to=b@example.com mail.password")
	if strings.Contains(out, "hidden") {
		t.Errorf("the password is shown:\n%s", out)
	}
	hosts := filepath.Join(b.Dir, "workers")
	if err := os.WriteFile(hosts, []byte("# machines\r\n10.0.0.1\r\n\r\n10.0.0.2 # the new one\r\n10.0.0.1\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ = b.Run(exitcode.OK, "convert", hosts)
	output.Contains(t, "workers", out, "bootstrap-expect: 2\njoin: [10.0.0.1, 10.0.0.2]\n", "cluster-key-file")
	if err := os.WriteFile(hosts, []byte("10.0.0.1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ = b.Run(exitcode.OK, "convert", hosts)
	if strings.Contains(out, "\njoin:") {
		t.Errorf("a machine alone joins itself, and makes no cluster:\n%s", out)
	}
}

// TestOldFilesRefused: what would put data in the wrong place, or leave it out, is refused with the line and the key.
func TestOldFilesRefused(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	local := "srcType=local\nsrcPrefix=/data/photos/\ndestDomain=http://oss-cn-hangzhou.aliyuncs.com\ndestBucket=archive\n"
	cloud := "job-type=transfer\nsrc-endpoint=https://s3.example.com\nsrc-bucketName=photos\ndes-endpoint=https://s3.example.org\ndes-bucketName=archive\n"
	for name, test := range map[string]struct {
		text  string
		wants []string
	}{
		"both tools":            {local + "job-ID=x\n", []string{"job.cfg:5:1: job-ID", "srcType on line 1"}},
		"misspelt":              {strings.Replace(local, "destBucket", "destBuckt", 1), []string{"job.cfg:4:1: destBuckt", `did you mean "destBucket"`}},
		"no bucket":             {strings.Replace(local, "destBucket=archive", "destBucket=", 1), []string{"job.cfg:4:1: destBucket", "missing or empty"}},
		"no folder":             {local + "destPrefix=old\n", []string{"job.cfg:5:1: destPrefix", `"oldphoto.jpg"`, "old/"}},
		"srcPrefix without /":   {strings.Replace(local, "photos/", "photos", 1), []string{"job.cfg:2:1: srcPrefix", "srcPrefix must end with /"}},
		"relative folder":       {strings.Replace(local, "/data/", "data/", 1), []string{"srcPrefix", "not an absolute path"}},
		"bucket with a folder":  {strings.Replace(local, "=archive", "=archive/old", 1), []string{"destBucket", "the bucket name only"}},
		"encryption":            {local + "isServerSideEncryption=true\ndestType=nas\ndestMountDir=/mnt/\n", []string{"job.cfg:5:1: isServerSideEncryption"}},
		"mounting":              {local + "destNeedMount=true\ndestType=nas\ndestMountDir=/mnt/\n", []string{"job.cfg:5:1: destNeedMount"}},
		"express channel":       {local + "isUseExpressTunnel=true\n", []string{"isUseExpressTunnel"}},
		"neither true nor not":  {local + "isSkipExistFile=ture\n", []string{"isSkipExistFile", "did you mean"}},
		"milliseconds":          {local + "importSince=1546300800000000\n", []string{"importSince", "seconds"}},
		"no job-type":           {strings.Replace(cloud, "job-type=transfer\n", "", 1), []string{"job-type", "transfer, check"}},
		"no time":               {cloud + "sync-since=yesterday\n", []string{"job.cfg:6:1: sync-since", "YYYY-MM-DD"}},
		"URLs without a prefix": {cloud + "src-filetype=urlfile\nsrc-file-list=urls.txt\n", []string{"src-prefix", "http://www.example.com/"}},
		"no sign":               {local + "destPrefix old/\n", []string{"job.cfg:5:1: destPrefix", "missing ="}},
		"of no tool":            {"a=b\n", []string{"job.cfg", "ossimport or osstransfer"}},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "job.cfg")
			if err := os.WriteFile(file, []byte(test.text), 0o600); err != nil {
				t.Fatal(err)
			}
			_, errs := b.Run(exitcode.Usage, "convert", file)
			output.Contains(t, "convert", errs, test.wants...)
		})
	}
	_, errs := b.Run(exitcode.Usage, "convert", b.Dir)
	output.Contains(t, "a folder", errs, "is a directory")
}

// TestDocsOfOldKeys checks that the reference has a row for each key of the old tools, which names
// the job keys that it becomes.
func TestDocsOfOldKeys(t *testing.T) {
	t.Parallel()
	const page = "reference/ossimport-osstransfer-keys.md"
	for tool, table := range map[string][]conf.OldKey{
		"ossimport":   slices.Concat(ossimport.Keys(), ossimport.MachineKeys()),
		"osstransfer": slices.Concat(osstransfer.Keys(), osstransfer.SettingKeys(), osstransfer.ApplicationKeys()),
	} {
		for _, file := range []string{page, "zh/" + page} {
			text, err := os.ReadFile(filepath.Join("../../../docs", file))
			if err != nil {
				t.Fatal(err)
			}
			_, section, _ := strings.Cut(string(text), "\n## "+tool+"\n")
			section, _, _ = strings.Cut(section, "\n## ")
			for _, k := range table {
				rows := slices.DeleteFunc(strings.Split(section, "\n"), func(line string) bool {
					keys, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " | ")
					return !strings.HasPrefix(line, "| `") || !strings.Contains(keys, "`"+k.Name+"`")
				})
				if len(rows) != 1 {
					t.Errorf("%s has %d rows for %s", file, len(rows), k.Name)
					continue
				}
				for _, to := range strings.Split(k.To, ", ") {
					if to != "" && !strings.Contains(rows[0], "`"+to+"`") {
						t.Errorf("%s: the row of %s does not name %s: %s", file, k.Name, to, rows[0])
					}
				}
			}
		}
	}
}
