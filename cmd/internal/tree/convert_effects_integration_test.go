//go:build integration

package tree_test

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/conf/ossimport"
	"github.com/bucketbrigade/brigade/conf/osstransfer"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fakebos "github.com/bucketbrigade/brigade/test/fakes/bos"
	fakecos "github.com/bucketbrigade/brigade/test/fakes/cos"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	fakekodo "github.com/bucketbrigade/brigade/test/fakes/kodo"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	fakeuss "github.com/bucketbrigade/brigade/test/fakes/uss"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// values holds the lines of a tool's files.
type values = map[string]string

// site is an installation of one tool. Its job copies the bench's ten files to the prefix old/ of a
// bucket.
type site struct {
	*treetest.Bench
	node   *treetest.Node // nil unless the effect needs one
	server *fakehttp.Front
	bucket *memory.Bucket
	job    values
	used   map[string]bool // the keys that the site's files have had
}

// effect shows what some keys do.
type effect struct {
	keys string // separated by spaces
	node bool
	show func(s *site)
}

func newSite(t *testing.T, tool string, withNode bool) *site {
	s := &site{used: map[string]bool{}}
	if withNode {
		s.node = treetest.StartNode(t)
		s.Bench = s.node.Bench
	} else {
		s.Bench = treetest.NewBench(t)
	}
	for _, scheme := range []string{"oss", "cos", "bos", "ks3", "uss", "urllist"} {
		s.App.Stores[scheme] = job.Providers()[scheme]
	}
	if tool == ossimport.Tool {
		server, account, endpoint := fakeoss.Start(t)
		s.server, s.bucket = &server.Front, server.NewBucket("archive")
		s.job = values{
			"jobName": "photos", "srcType": "local", "srcPrefix": s.Src + "/", "destDomain": endpoint, "destBucket": "archive",
			"destPrefix": "old/", "destAccessKey": account.AccessKey, "destSecretKey": account.SecretKey,
		}
		return s
	}
	server, endpoint := fakes3.Start(t, fakes3.Habits{})
	s.server, s.bucket = &server.Front, server.Bucket
	s.job = values{
		"job-ID": "photos", "job-type": "transfer", "src-filetype": "diskfile", "src-absolutepath": s.Src, "des-endpoint": endpoint,
		"des-bucketName": "archive", "des-prefix": "old", "des-accesskey": "key-of-the-site", "des-secretkey": "secret",
		"sync-enable-increment": "False",
	}
	return s
}

// write writes a file of the site, and returns its path.
func (s *site) write(name string, lines values) string {
	for key := range lines {
		s.used[key] = true
	}
	return oldFile(s.Bench, name, lines)
}

// file writes the site's job with some lines added or replaced, and returns its path.
func (s *site) file(changes values) string {
	all := maps.Clone(s.job)
	maps.Copy(all, changes)
	return s.write("job.cfg", all)
}

// run runs the site's job with some changes, and returns its status.
func (s *site) run(code int, changes values, flags ...string) (d client.Job) {
	s.T.Helper()
	out, _ := s.Run(code, append([]string{"import", s.file(changes), "--json", "--yes"}, flags...)...)
	decode(s.T, out, &d)
	return d
}

// want checks a result.
func (s *site) want(what string, got, want any) {
	s.T.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.T.Errorf("%s = %v, want %v", what, got, want)
	}
}

// object returns an object under the job's prefix, which must exist.
func (s *site) object(key string) *memory.Object {
	s.T.Helper()
	o := s.bucket.Get("old/" + key)
	if o == nil {
		s.T.Fatalf("the destination lacks old/%s", key)
	}
	return o
}

// wantCopies checks that the bucket has exactly the given ones of the bench's files.
func (s *site) wantCopies(numbers string) {
	s.T.Helper()
	all, _ := s.bucket.List("", "", 100)
	s.want("the number of objects", len(all), len(numbers))
	for _, n := range numbers {
		s.want("the content of a copy", string(s.object("d/"+string(n)).Data), "content "+string(n))
	}
}

const allFiles = "0123456789"

// redate gives one of the bench's files another modification time.
func (s *site) redate(key string, at time.Time) {
	must(s.T, os.Chtimes(filepath.Join(s.Src, key), at, at))
}

// list writes a list, and returns its path.
func (s *site) list(text string) string {
	path := filepath.Join(s.Dir, "list.txt")
	treetest.Rewrite(s.T, path, text)
	return path
}

// web serves the source directory, and returns its URL.
func (s *site) web() string { return fakehttp.Start(s.T, http.FileServer(http.Dir(s.Src))) }

// cloud is a bucket that has the bench's files under 2019/.
type cloud struct{ endpoint, access, secret string }

// fill copies the bench's files to the bucket at url.
func (s *site) fill(c cloud, url string) cloud {
	s.Env["BRIGADE_DST_ACCESS_KEY"], s.Env["BRIGADE_DST_SECRET_KEY"] = c.access, c.secret
	options := "?endpoint=" + c.endpoint
	if strings.HasPrefix(url, "oss:") {
		options += "&signature=v1"
	}
	s.Run(exitcode.OK, "import", s.Src, url+"/2019/"+options, "--id", "fill")
	delete(s.Env, "BRIGADE_DST_ACCESS_KEY")
	delete(s.Env, "BRIGADE_DST_SECRET_KEY")
	return c
}

func (s *site) s3() cloud {
	_, endpoint := fakes3.Start(s.T, fakes3.Habits{})
	return s.fill(cloud{endpoint, "key", "secret"}, "s3://photos")
}

func (s *site) oss() cloud {
	server, account, endpoint := fakeoss.Start(s.T)
	server.NewBucket("photos")
	return s.fill(cloud{endpoint, account.AccessKey, account.SecretKey}, "oss://photos")
}

func (s *site) cos() cloud {
	server, account, endpoint := fakecos.Start(s.T)
	server.NewBucket("photos-1250000000")
	return s.fill(cloud{endpoint, account.AccessKey, account.SecretKey}, "cos://photos-1250000000")
}

// kodo returns a bucket whose endpoint is its download domain, and the number of HEAD requests to
// that.
func (s *site) kodo() (cloud, *atomic.Int64) {
	server, account, endpoint := fakekodo.Start(s.T)
	server.NewBucket("photos")
	domain := server.StartDomain(s.T, "photos")
	provider := job.Providers()["kodo"]
	open := provider.Open
	// Neither tool has a key for Kodo's API hosts, which would be the vendor's.
	provider.Open = func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		cfg.Location.Options = maps.Clone(cfg.Location.Options)
		cfg.Location.Options.Set("endpoint", endpoint)
		return open(ctx, cfg)
	}
	s.App.Stores["kodo"] = provider
	c := s.fill(cloud{endpoint, account.AccessKey, account.SecretKey}, "kodo://photos")
	c.endpoint = domain
	heads := new(atomic.Int64)
	server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodHead && "http://"+r.Host == domain {
			heads.Add(1)
		}
		return false
	})
	return c, heads
}

// importFrom copies a bucket with ossimport's keys.
func (s *site) importFrom(kind string, c cloud, more values) {
	lines := values{"srcType": kind, "srcDomain": c.endpoint, "srcBucket": "photos", "srcPrefix": "2019/", "srcAccessKey": c.access, "srcSecretKey": c.secret}
	maps.Copy(lines, more)
	s.run(exitcode.OK, lines)
	s.wantCopies(allFiles)
}

// transferFrom copies a bucket with osstransfer's keys.
func (s *site) transferFrom(kind string, c cloud, bucket string) {
	s.run(exitcode.OK, values{
		"src-filetype": kind, "src-absolutepath": "", "src-endpoint": c.endpoint, "src-bucketName": bucket, "src-prefix": "2019",
		"src-accesskey": c.access, "src-secretkey": c.secret,
	})
	s.wantCopies(allFiles)
	s.want("the length of the MD5 list", len(s.md5List("photos")), 10)
}

// repeats submits an incremental job with an interval of two hours, and checks that its next pass
// copies a new file.
func (s *site) repeats(changes values) {
	s.Run(exitcode.OK, "ctl", "add", s.file(changes))
	s.node.Reaches("photos", fsm.Waiting)
	d := s.node.Status("photos")
	s.want("the interval", d.NextPassAt.Sub(*d.FinishedAt).Round(time.Minute), 2*time.Hour)
	s.Write("new", "new")
	s.Run(exitcode.OK, "ctl", "run", "photos")
	s.node.Eventually("the next pass copies a new file", func() bool { return s.bucket.Get("old/new") != nil })
}

// splits checks that a job with the given changes has at least the given number of tasks, which is
// more than it would have without them.
func (s *site) splits(changes values, tasks int64) {
	if got := s.run(exitcode.OK, changes).Tasks.Done; got < tasks {
		s.T.Errorf("the job had %d tasks, want at least %d", got, tasks)
	}
}

// addSlow submits a job that copies 1 KiB per second.
func (s *site) addSlow(id string) {
	s.Run(exitcode.OK, "ctl", "add", s.file(values{"job-ID": id, "des-prefix": id}), "--set", "limits.bandwidth=1K")
}

// finishSlow lifts a job's bandwidth limit and waits for its end. A server cannot be closed during
// a slow upload.
func (s *site) finishSlow(id string) {
	s.Run(exitcode.OK, "ctl", "edit", id, "--set", "limits.bandwidth=off")
	s.node.Reaches(id, fsm.Succeeded)
}

// applySettings runs the command that brigade convert prints for a ts.cfg. The file "password"
// replaces its prompt.
func (s *site) applySettings(lines values) {
	out, _ := s.Run(exitcode.OK, "convert", s.write("ts.cfg", lines))
	_, command, _ := strings.Cut(out, "\nbrigade ")
	command, _, _ = strings.Cut(command, "#")
	command = strings.Replace(command, "mail.password", "mail.password=file:"+filepath.Join(s.Dir, "password"), 1)
	s.Run(exitcode.OK, strings.Fields(command)...)
}

var ossimportEffects = []effect{
	{keys: "jobName srcPrefix destDomain destBucket destPrefix destAccessKey destSecretKey", show: func(s *site) {
		s.want("the job's ID", s.run(exitcode.OK, nil).ID, "photos")
		s.wantCopies(allFiles)
	}},
	{keys: "destType destMountDir", show: func(s *site) {
		s.run(exitcode.OK, values{"destType": "nas", "destMountDir": s.Dst + "/", "destPrefix": ""})
		s.CheckCopied()
	}},
	{keys: "srcType srcDomain srcBucket srcAccessKey srcSecretKey", show: func(s *site) { s.importFrom("oss", s.oss(), nil) }},
	{keys: "srcType", show: func(s *site) { s.importFrom("s3", s.s3(), nil) }},
	{keys: "srcType", show: func(s *site) { s.importFrom("ks3", s.s3(), nil) }},
	{keys: "srcType", show: func(s *site) {
		server, account, endpoint := fakebos.Start(s.T)
		server.NewBucket("photos")
		s.importFrom("bos", s.fill(cloud{endpoint, account.AccessKey, account.SecretKey}, "bos://photos"), nil)
	}},
	{keys: "appId", show: func(s *site) { s.importFrom("cos", s.cos(), values{"appId": "1250000000", "srcPrefix": "/2019/"}) }},
	{keys: "getObjectMetaMode", show: func(s *site) {
		c, heads := s.kodo()
		s.importFrom("qiniu", c, values{"getObjectMetaMode": "head"})
		// A verify job that rereads stats every source object.
		s.run(exitcode.OK, values{
			"jobName": "audit", "jobType": "audit", "srcType": "qiniu", "srcDomain": c.endpoint, "srcBucket": "photos", "srcPrefix": "2019/",
			"srcAccessKey": c.access, "srcSecretKey": c.secret, "getObjectMetaMode": "head",
		}, "--set", "verify=reread")
		s.want("the domain got HEAD requests", heads.Load() >= 10, true)
	}},
	{keys: "isDownloadFromCdn cdnDomain", show: func(s *site) {
		server, account, endpoint := fakeuss.Start(s.T)
		server.NewBucket("photos")
		var downloads atomic.Int64
		files := http.StripPrefix("/2019", http.FileServer(http.Dir(s.Src)))
		cdn := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			downloads.Add(1)
			files.ServeHTTP(w, r)
		}))
		s.T.Cleanup(cdn.Close)
		c := s.fill(cloud{endpoint, account.Operator, account.Password}, "uss://photos")
		s.importFrom("youpai", c, values{"isDownloadFromCdn": "true", "cdnDomain": cdn.URL})
		s.want("the CDN served the files", downloads.Load() >= 10, true)
	}},
	{keys: "httpListFilePath httpPrefixColumn relativePathColumn", show: func(s *site) {
		list := s.list("d/3 ignored " + s.web() + "/\n")
		s.run(exitcode.OK, values{"srcType": "http", "srcPrefix": "", "httpListFilePath": list, "httpPrefixColumn": "3", "relativePathColumn": "1"})
		s.wantCopies("3")
	}},
	{keys: "importSince", show: func(s *site) {
		since := time.Now().Add(time.Hour).Truncate(time.Second)
		s.redate("d/1", since)
		s.redate("d/2", since.Add(time.Second))
		s.run(exitcode.OK, values{"importSince": fmt.Sprint(since.Unix())})
		s.wantCopies("2")
	}},
	{keys: "jobType auditMode lastModify", show: func(s *site) {
		s.run(exitcode.OK, nil)
		s.Write("d/3", "content X")
		s.redate("d/3", time.Now().Add(2*time.Hour))
		s.run(exitcode.OK, values{"jobName": "simple", "jobType": "audit", "auditMode": "simple"})
		s.run(exitcode.OK, values{"jobName": "until", "lastModify": fmt.Sprint(time.Now().Add(time.Hour).Unix())}, "--type", "verify")
		d := s.run(exitcode.Differs, values{"jobName": "general", "jobType": "audit", "auditMode": "general"})
		s.want("the number of differences", d.Objects.Failed, 1)
		s.wantCopies(allFiles)
	}},
	{keys: "isAuditAfterImport", show: func(s *site) {
		s.want("the verified objects", s.run(exitcode.OK, values{"isAuditAfterImport": "false"}).Objects.Verified, 0)
		s.want("the verified objects", s.run(exitcode.OK, values{"jobName": "again", "destPrefix": "new/", "isAuditAfterImport": "true"}).Objects.Verified, 10)
	}},
	{keys: "isSkipExistFile", show: func(s *site) {
		s.run(exitcode.OK, nil)
		s.Write("d/3", "other content")
		d := s.run(exitcode.OK, values{"jobName": "again", "isSkipExistFile": "true"})
		s.want("the skipped and copied objects", []int64{d.Objects.Skipped, d.Objects.Copied}, []int64{9, 1})
	}},
	{keys: "taskObjectCountLimit", show: func(s *site) { s.splits(values{"taskObjectCountLimit": "2"}, 5) }},
	{keys: "taskObjectSizeLimit", show: func(s *site) { s.splits(values{"taskObjectSizeLimit": "18"}, 5) }},
	{keys: "multipartUploadThreshold multipartUploadPartSize", show: func(s *site) {
		s.Write("below", strings.Repeat("x", 1<<20))
		s.Write("above", strings.Repeat("x", 3<<20))
		s.run(exitcode.OK, values{"multipartUploadThreshold": "2m", "multipartUploadPartSize": "512k"})
		s.want("the smaller file has parts", strings.Contains(s.object("below").ETag, "-"), false)
		s.want("the larger file has six parts", strings.HasSuffix(s.object("above").ETag, "-6"), true)
	}},
	{keys: "isServerSideEncryption workerRecordMd5", show: func(s *site) {
		s.Write("large", strings.Repeat("x", 3<<20))
		s.write("sys.properties", values{"workerRecordMd5": "true"})
		s.run(exitcode.OK, values{"isServerSideEncryption": "true", "multipartUploadThreshold": "2m", "multipartUploadPartSize": "1m"})
		for _, key := range []string{"d/3", "large"} {
			o := s.object(key)
			sum := md5.Sum(o.Data)
			s.want("the encryption of "+key, o.Header.Get("X-Oss-Server-Side-Encryption"), "AES256")
			s.want("x-oss-meta-md5 of "+key, o.Header.Get("X-Oss-Meta-Md5"), fmt.Sprintf("%x", sum))
			s.want("x-oss-meta-md5chksum of "+key, o.Header.Get("X-Oss-Meta-Md5chksum"), base64.StdEncoding.EncodeToString(sum[:]))
		}
		s.run(exitcode.OK, values{"jobName": "audit", "jobType": "audit", "isServerSideEncryption": "true"}, "--set", "verify=headers")
	}},
	{keys: "isAllowSymbolicLink", show: func(s *site) {
		must(s.T, os.Symlink("d/3", filepath.Join(s.Src, "link")))
		s.run(exitcode.OK, values{"isAllowSymbolicLink": "true"})
		s.want("the copy of the link", string(s.object("link").Data), "content 3")
	}},
	{keys: "isIncremental incrementalModeInterval", node: true, show: func(s *site) {
		s.repeats(values{"isIncremental": "true", "incrementalModeInterval": "7200"})
	}},
	{keys: "workerAbortWhenUncatchedException", node: true, show: func(s *site) {
		s.server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
			rejects := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/d/3")
			if rejects {
				http.Error(w, "<Error><Code>InvalidObjectName</Code></Error>", http.StatusBadRequest)
			}
			return rejects
		})
		for abort, state := range map[string]fsm.JobState{"true": fsm.Paused, "false": fsm.Failed} {
			s.write("sys.properties", values{"workerAbortWhenUncatchedException": abort})
			s.Run(exitcode.OK, "ctl", "submit", s.file(values{"jobName": abort, "destPrefix": abort + "/"}))
			s.node.Reaches(abort, state)
		}
	}},
	{keys: "workerMaxThroughput(KB/s)", node: true, show: func(s *site) {
		s.Write("large", strings.Repeat("x", 8<<20))
		s.write("sys.properties", values{"workerMaxThroughput(KB/s)": "2"})
		s.Run(exitcode.OK, "ctl", "submit", s.file(nil))
		s.node.Eventually("the job runs under a limit of 2 KiB/s", func() bool {
			d := s.node.Status("photos")
			return d.State == fsm.Running && d.Limits != nil && d.Limits.Bandwidth == 2048
		})
		s.finishSlow("photos")
	}},
	{keys: "workerTaskThreadNum", show: func(s *site) {
		out, _ := s.Run(exitcode.OK, "convert", s.write("sys.properties", values{"workerTaskThreadNum": "7"}))
		s.want("a node's concurrency", s.ShownConfig("--config", s.list(out))["concurrency"].Value, 7)
		out, _ = s.Run(exitcode.OK, "convert", s.file(nil))
		output.Contains(s.T, "the converted job", out, "sys.properties: workerTaskThreadNum: has no effect on a job")
	}},
}

var osstransferEffects = []effect{
	{keys: "job-ID src-absolutepath des-endpoint des-bucketName des-prefix des-accesskey des-secretkey", show: func(s *site) {
		var signed atomic.Bool
		s.server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
			if strings.HasPrefix(r.URL.Path, "/archive/") && strings.Contains(r.Header.Get("Authorization"), "=key-of-the-site/") {
				signed.Store(true)
			}
			return false
		})
		s.want("the job's ID", s.run(exitcode.OK, nil).ID, "photos")
		s.wantCopies(allFiles)
		s.want("the bucket got requests with the job's key", signed.Load(), true)
	}},
	{keys: "src-filetype src-endpoint src-bucketName src-prefix src-accesskey src-secretkey", show: func(s *site) {
		s.transferFrom("aliyunfile", s.oss(), "photos")
	}},
	{keys: "src-filetype", show: func(s *site) { s.transferFrom("s3file", s.s3(), "photos") }},
	{keys: "src-filetype", show: func(s *site) { s.transferFrom("baidufile", s.s3(), "photos") }},
	{keys: "src-filetype", show: func(s *site) { s.transferFrom("tencentfile", s.cos(), "photos-1250000000") }},
	{keys: "src-filetype", show: func(s *site) {
		c, _ := s.kodo()
		s.transferFrom("qiniufile", c, "photos")
	}},
	{keys: "src-filetype src-file-list", show: func(s *site) {
		web := s.web()
		s.run(exitcode.OK, values{"src-filetype": "urlfile", "src-absolutepath": "", "src-prefix": web + "/", "src-file-list": s.list(web + "/d/3\n")})
		s.wantCopies("3")
		s.want("the length of the MD5 list", len(s.md5List("photos")), 1)
	}},
	{keys: "src-file-list", show: func(s *site) {
		s.run(exitcode.OK, values{"src-file-list": s.list(s.Src + "/d/3\t9\n" + s.Src + "/d/7\t9\n")})
		s.wantCopies("37")
	}},
	{keys: "sync-since", show: func(s *site) {
		since := time.Now().Add(3 * time.Hour).Truncate(time.Second)
		s.redate("d/1", since.Add(-2*time.Hour))
		s.redate("d/2", since)
		s.run(exitcode.OK, values{"sync-since": since.Format(time.DateTime)})
		s.wantCopies("2")
	}},
	{keys: "sync-enable-increment sync-increment-interval", node: true, show: func(s *site) {
		s.repeats(values{"sync-enable-increment": "True", "sync-increment-interval": "7200"})
	}},
	{keys: "check-time", show: func(s *site) {
		for when, verified := range map[string]int{"never": 0, "future": 0, "now": 10} {
			d := s.run(exitcode.OK, values{"job-ID": when, "des-prefix": when, "check-time": when})
			s.want("the verified objects with check-time="+when, d.Objects.Verified, verified)
		}
	}},
	{keys: "job-type check-mode", show: func(s *site) {
		s.run(exitcode.OK, nil)
		s.Write("d/3", "content X")
		s.run(exitcode.OK, values{"job-ID": "head", "job-type": "check", "check-mode": "head"})
		d := s.run(exitcode.Differs, values{"job-ID": "md5", "job-type": "check", "check-mode": "md5"})
		s.want("the number of differences", d.Objects.Failed, 1)
		s.want("the length of the MD5 list", len(s.md5List("md5")), 9)
		s.wantCopies(allFiles)
	}},
	{keys: "task-filenumbers", show: func(s *site) { s.splits(values{"task-filenumbers": "2"}, 5) }},
	{keys: "task-size", show: func(s *site) {
		for i := range 5 {
			s.Write(fmt.Sprint("large", i), strings.Repeat("x", 1<<20))
		}
		s.splits(values{"task-size": "1"}, 5)
	}},
	{keys: "max-master-num max-worker-num", node: true, show: func(s *site) {
		s.applySettings(values{"max-master-num": "1", "max-worker-num": "3"})
		s.Write("large", strings.Repeat("x", 8<<20))
		s.addSlow("first")
		s.node.Reaches("first", fsm.Running)
		s.addSlow("second")
		s.node.Eventually("the node has three slots", func() bool { return s.node.Machines().Nodes[0].Slots == 3 })
		s.want("the state of the second job", s.node.Status("second").State, fsm.Pending)
		s.finishSlow("first")
		s.finishSlow("second")
	}},
	{keys: "msg_from msg_to", node: true, show: func(s *site) {
		mail := servers.StartGoSMTP(s.T)
		mail.User = "sender@test.local"
		s.Run(exitcode.OK, "ctl", "set", "mail.host=localhost", fmt.Sprint("mail.port=", mail.StartTLS), "mail.security=starttls", "mail.ca_file="+mail.CAFile)
		treetest.Rewrite(s.T, filepath.Join(s.Dir, "password"), mail.Password)
		s.applySettings(values{"msg_from": mail.User + ":" + mail.Password, "msg_to": "ops@test.local"})
		s.Run(exitcode.OK, "ctl", "add", s.file(nil))
		s.node.Eventually("a message arrives", func() bool { return len(mail.Kept(s.T)) > 0 })
		message := mail.Kept(s.T)[0]
		s.want("the sender, recipients and login", []any{message.From, message.To, message.Auth}, []any{mail.User, []string{"ops@test.local"}, true})
	}},
}

// tools holds the tables of each tool's keys, and the tests of their effects.
var tools = []struct {
	name    string
	job     []conf.OldKey
	machine []conf.OldKey
	effects []effect
	// rejected holds the keys for which the value true is an error. It has the lines that they
	// need.
	rejected map[string]values
}{
	{ossimport.Tool, ossimport.Keys(), ossimport.MachineKeys(), ossimportEffects, map[string]values{
		"isUseExpressTunnel": {}, "destNeedMount": {"destType": "nas", "destMountDir": "/mnt/"},
	}},
	{osstransfer.Tool, osstransfer.Keys(), osstransfer.SettingKeys(), osstransferEffects, nil},
}

// TestEffectsOfOldKeys runs the files of ossimport and osstransfer, and checks what their keys do.
func TestEffectsOfOldKeys(t *testing.T) {
	t.Parallel()
	for _, tool := range tools {
		for _, e := range tool.effects {
			keys := strings.Fields(e.keys)
			t.Run(tool.name+"/"+keys[0], func(t *testing.T) {
				t.Parallel()
				s := newSite(t, tool.name, e.node)
				e.show(s)
				for _, key := range keys {
					if !s.used[key] {
						t.Errorf("no file of this test had the key %s", key)
					}
				}
			})
		}
	}
}

// TestOldKeysWithoutEffectAreReported checks that every key that TestEffectsOfOldKeys does not
// cover is either reported as ignored or rejected.
func TestOldKeysWithoutEffectAreReported(t *testing.T) {
	t.Parallel()
	for _, tool := range tools {
		s := newSite(t, tool.name, false)
		for i, key := range slices.Concat(tool.job, tool.machine) {
			if slices.ContainsFunc(tool.effects, func(e effect) bool { return slices.Contains(strings.Fields(e.keys), key.Name) }) {
				continue
			}
			lines := values{key.Name: "true"}
			more, rejected := tool.rejected[key.Name]
			maps.Copy(lines, more)
			if !rejected {
				lines[key.Name] = "77"
			}
			file := s.write("machine.cfg", lines)
			if i < len(tool.job) {
				file = s.file(lines)
			}
			if rejected {
				_, errs := s.Run(exitcode.Usage, "convert", file)
				output.Contains(t, "the error", errs, key.Name+": Brigade does not")
			} else if out, _ := s.Run(exitcode.OK, "convert", file); !strings.Contains(out, key.Name+": has no effect") {
				t.Errorf("%s key %s has no test in TestEffectsOfOldKeys, and brigade convert does not report it:\n%s", tool.name, key.Name, out)
			}
		}
	}
}
