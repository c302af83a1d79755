//go:build integration

package e2e_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
)

// These tests follow the procedures in the manuals of ossimport and osstransfer, step by step.
// Those that need SSH are in test/deploy.

// ts starts each command of osstransfer's readme. The function stands for Python 3.
const ts = `python() { python3 "$@"; }; python ts.py `

// installation is the directory of one tool, with Brigade's scripts in place of its own.
type installation struct {
	t      *testing.T
	home   string
	bucket *memory.Bucket
	env    []string // overrides the usual environment
}

// install creates an installation whose source has the files a.jpg and b.jpg.
func install(t *testing.T, scripts ...string) *installation {
	in := &installation{t: t, home: t.TempDir()}
	for _, name := range scripts {
		text, err := os.ReadFile(filepath.Join("../../deploy/oldtools", name))
		if err != nil {
			t.Fatal(err)
		}
		in.write(name, string(text))
	}
	in.write("src/a.jpg", "a")
	in.write("src/b.jpg", "b")
	t.Cleanup(func() { in.try(`"$BRIGADE" oldtools ossimport . stop; "$BRIGADE" ctl stop`) })
	return in
}

func (in *installation) write(name, text string) { writeOld(in.t, filepath.Join(in.home, name), text) }

// try runs a command line in the installation, and returns its output and exit code.
func (in *installation) try(line string) (string, int) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", line)
	cmd.Dir, cmd.WaitDelay = in.home, time.Second
	cmd.Env = append(binary.Environment(), "BRIGADE="+shared.binary, "BRIGADE_DATA="+filepath.Join(in.home, "data"),
		"BRIGADE_HTTP=127.0.0.1:0", "BRIGADE_PEER_PORT=0", "BRIGADE_GOSSIP_PORT=0", "BRIGADE_PATHS="+in.home,
		"BRIGADE_LOG_LEVEL=debug", "XDG_STATE_HOME="+filepath.Join(in.home, "state"))
	cmd.Env = append(cmd.Env, in.env...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// run runs a command line that must exit with the given code and print the given texts.
func (in *installation) run(code int, line string, wants ...string) string {
	in.t.Helper()
	out, got := in.try(line)
	if got != code {
		in.t.Fatalf("%s: exit code %d, want %d; output:\n%s", line, got, code, tail(out))
	}
	output.Contains(in.t, line, out, wants...)
	return out
}

// await repeats a command until its output has a match for a regular expression.
func (in *installation) await(line, pattern string) string {
	in.t.Helper()
	return in.run(0, fmt.Sprintf(`until { %s; } >poll.log && grep -qE '%s' poll.log; do sleep 0.3; done; cat poll.log`, line, pattern))
}

// wantCopy checks the content of an object in the bucket.
func (in *installation) wantCopy(key, content string) {
	in.t.Helper()
	if o := in.bucket.Get(key); o == nil || string(o.Data) != content {
		in.t.Errorf("object %s = %v, want the content %q", key, o, content)
	}
}

// installOssimport configures a standalone ossimport. Its bucket rejects b.jpg until allow is
// called.
func installOssimport(t *testing.T) (in *installation, allow func()) {
	in = install(t, "console.sh", "import.sh")
	server, account, endpoint := fakeoss.Start(t)
	in.bucket = server.NewBucket("archive")
	server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
		rejects := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/b.jpg")
		if rejects {
			http.Error(w, "<Error><Code>InvalidObjectName</Code></Error>", http.StatusBadRequest)
		}
		return rejects
	})
	in.write("conf/sys.properties", "workingDir=.\nworkerTaskThreadNum=60\njavaHeapMaxSize=1024m\n")
	in.write("conf/local_job.cfg", fmt.Sprintf("jobName=local_test\nsrcType=local\nsrcPrefix=%s/src/\ndestDomain=%s\ndestBucket=archive\n"+
		"destAccessKey=%s\ndestSecretKey=%s\n", in.home, endpoint, account.AccessKey, account.SecretKey))
	return in, func() { server.OnRequest(nil) }
}

// TestOssimportOneClickProcedure follows the one-click import on the page "Standalone deployment"
// of Alibaba Cloud's ossimport manual.
func TestOssimportOneClickProcedure(t *testing.T) {
	busy.Parallel(t)
	in, allow := installOssimport(t)
	in.run(3, "bash import.sh", "1 object failed")
	in.wantCopy("a.jpg", "a")

	// Look up the cause, and run the script again.
	in.run(0, "cat master/jobs/local_test/failed_tasks/*/audit.log", "b.jpg", "InvalidObjectName")
	in.run(0, "cat logs/import.log", "object failed", "key=b.jpg")
	in.run(0, `"$BRIGADE" ctl export local_test . --format ossimport; cat master/jobs/local_test/*/*/audit.log`, "Copied a.jpg")
	allow()
	in.run(0, "bash import.sh; rmdir master/jobs/local_test/failed_tasks")
	in.wantCopy("b.jpg", "b")
	in.run(0, "bash import.sh --log-level debug", "level=DEBUG")
}

// TestConsoleActsOnOneClickJob uses console.sh on a job that import.sh has run. The job file has
// its own job name and CRLF line endings.
func TestConsoleActsOnOneClickJob(t *testing.T) {
	busy.Parallel(t)
	in, allow := installOssimport(t)
	in.run(0, `sed -i 's/local_test/myjob/; s/$/\r/' conf/local_job.cfg`)
	in.run(3, "bash import.sh")
	in.run(0, "sh console.sh stat", "JobName:myjob\nJobState:Failed", "FailedTasks:1", "ScanFinished:true")
	in.run(1, "sh console.sh submit", "please clean it first")
	in.run(1, "sh console.sh retry", "1 object failed", "Error: retry job:myjob failed")
	allow()
	in.run(0, "sh console.sh retry myjob", "Retry has been submitted.")
	in.wantCopy("b.jpg", "b")
	in.run(0, "sh console.sh stat", "JobState:Succeed", "FailedTasks:0")
	in.run(0, "sh console.sh retry", "None failed tasks for job:myjob.")

	// The destination can change once the job has been cleaned.
	in.run(0, "echo destPrefix=two/ >>conf/local_job.cfg")
	in.run(2, "bash import.sh", "different configuration")
	in.run(0, "sh console.sh clean", "Clean job:myjob completed.")
	in.run(0, "bash import.sh")
	in.wantCopy("two/a.jpg", "a")

	// A job is not cleaned while it runs.
	in.run(0, `bash import.sh --follow >follow.log 2>&1 & trap "kill $!; wait" EXIT
		until grep -q finished follow.log; do sleep 0.1; done
		sh console.sh stat; sh console.sh clean || echo "exit $?"`, "JobState:Running", "stop it first", "exit 1")

	// A submitted job is also cleaned under the name in its file.
	for range 2 {
		in.run(0, "sh console.sh clean", "Clean job:myjob completed.")
		in.run(0, "sh console.sh submit", "success!")
	}
}

// TestConsoleUsesSSHOnlyIfDeployed checks the commands that console.sh runs if conf/workers exists.
func TestConsoleUsesSSHOnlyIfDeployed(t *testing.T) {
	busy.Parallel(t)
	in := install(t, "console.sh")
	in.write("conf/workers", "127.0.0.1\n")
	in.run(0, "BRIGADE=echo sh console.sh start", "ctl start --machine\n")
	in.run(1, "BRIGADE=false sh console.sh start", "Without SSH, run brigade ctl start on each machine")
	in.write("data/managed.key", "")
	in.run(0, "BRIGADE=echo sh console.sh start", in.home+" start\n", "only on this machine")
	in.run(0, "BRIGADE=echo sh console.sh stop", "ctl stop\n", "run brigade ctl stop on the others")
	in.write("conf/cluster.key", "")
	in.run(0, "BRIGADE=echo sh console.sh stop", "ctl stop --machine\n")
}

// TestOssimportStandaloneProcedure follows the step-by-step import on the same page, twice, and
// then separates the log as docs/reference/logs.md describes.
func TestOssimportStandaloneProcedure(t *testing.T) {
	busy.Parallel(t)
	in, allow := installOssimport(t)
	for _, first := range []bool{true, false} {
		// 1. Remove an earlier job of the same name. The service is stopped, and remains so.
		in.run(0, "bash console.sh clean; test ! -e master/jobs/local_test", "Clean job:local_test completed.")
		in.run(1, "bash console.sh stat", "run console.sh start")
		// 2. Submit the job, which is possible only once.
		in.run(0, "bash console.sh submit", "success!")
		in.run(1, "bash console.sh submit", "please clean it first")
		// 3. Start the service.
		in.run(0, "bash console.sh Start", "Start import service completed.")
		// 4. Watch the job.
		stat := in.await("bash console.sh stat", "JobState:(Failed|Succeed)")
		// 5. Retry the failed tasks.
		if first {
			output.Contains(t, "stat", stat, "JobState:Failed", "FailedTasks:1", "ScanFinished:true")
			in.run(0, "cd master/jobs/local_test/failed_tasks/*; cat STATUS error.list", "Failedb.jpg\n")
			allow()
			in.run(0, "bash console.sh retry", "Retry has been submitted.")
			in.await("bash console.sh stat", "JobState:Succeed")
			in.wantCopy("b.jpg", "b")
		} else {
			in.run(0, "bash console.sh retry", "None failed tasks for job:local_test.")
			in.wantCopy("c.jpg", "c")
		}
		// 6. Stop the service.
		in.run(0, "bash console.sh stop", "Stop import service completed.")
		in.write("src/c.jpg", "c")
	}
	in.run(0, "cp logs/import.log node.log")
	in.run(0, "bash console.sh version", "brigade")
	in.run(2, "bash console.sh status", "Support command:")

	for _, page := range []string{"reference/logs.md", "zh/reference/logs.md"} {
		text, err := os.ReadFile(filepath.Join("../../docs", page))
		if err != nil {
			t.Fatal(err)
		}
		in.run(0, "rm -f master.log worker.log import.log\n"+strings.Join(regexp.MustCompile(`(?m)^grep .*$`).FindAllString(string(text), -1), "\n"))
		in.run(0, "cat master.log", "pass started", "job=local_test")
		in.run(0, "cat worker.log", "task started")
		in.run(0, "cat import.log", "object failed", "key=b.jpg")
	}
	in.run(1, "grep 'component=.* component=' node.log")
}

// TestOsstransferProcedure follows the sections on running a job and on commands in the readme of
// osstransfer (https://github.com/Erician/s3transfer).
func TestOsstransferProcedure(t *testing.T) {
	needs.Tool(t, "python3", "python3")
	busy.Parallel(t)
	in := install(t, "ts.py")
	server, endpoint := fakes3.Start(t, fakes3.Habits{})
	in.bucket = server.Bucket
	in.run(0, ts+"--help", "usage")
	in.run(1, ts+"status", "s3transfer is closed")

	// 1. Start the system.
	in.run(0, ts+"start")
	// 2. Configure a job. By default, it is incremental and checks MD5s.
	in.write("job.cfg", "job-ID = my photos\njob-type=transfer\nsrc-filetype=diskfile\nsrc-absolutepath="+in.home+"/src\n"+
		"des-endpoint="+endpoint+"\ndes-bucketName=archive\ndes-accesskey=key\ndes-secretkey=secret-of-the-job\n")
	// 3. Add the job, which is possible only once.
	in.run(0, ts+"add job.cfg")
	in.run(1, ts+"add job.cfg", "exists already")
	// 4. Watch the job.
	id := strings.Fields(in.await(ts+"status", "done.enable-increment-sync.1th start in 2[34]h"))[0]
	in.wantCopy("a.jpg", "a")
	in.run(0, `"$BRIGADE" ctl export `+id+` . --format osstransfer; cat jobs/*/status jobs/*/*-check-md5-list.txt`,
		"done", "/src/a.jpg\t0cc175b9c0f1b6a831c399e269772661\n", "/src/b.jpg\t92eb5ffee6ae2fec3ad71c777531578f\n")

	// The other commands, which take the job's name.
	const name = " 'my photos'"
	in.run(0, ts+"pause"+name)
	in.run(0, ts+"status --jobID='my photos'", "\tpaused\tenable-increment-sync\t1th\n")
	in.write("editor", `sed -i 's/^priority:.*//; $a priority: 7' "$1"`)
	in.run(0, `export EDITOR="sh $PWD/editor"; `+ts+"edit"+name)
	if out := in.run(0, ts+"look"+name, "priority: 7"); strings.Contains(out, "secret-of-the-job") {
		t.Errorf("look shows the secret key:\n%s", out)
	}
	in.run(0, ts+"continue"+name)
	in.await(ts+"status --job", "done.enable-increment-sync")
	in.bucket.Delete("a.jpg")
	in.run(0, ts+"redo"+name)
	in.await(ts+"status", "done.enable-increment-sync.1th")
	in.wantCopy("a.jpg", "a")
	in.run(0, ts+"set --max-master-num=2 --max-worker-num=3")
	in.await(ts+"status --machine", "max-worker-num:3")
	in.run(0, ts+"rm"+name)
	if out := in.run(0, ts+"status"); out != "" {
		t.Errorf("status after rm = %q, want no jobs", out)
	}
	in.wantCopy("b.jpg", "b")
	// No job is left that could send email.
	in.run(0, ts+"set --msg_to=ops@test.local")
	in.run(0, ts+"status --mail", "ops@test.local")
	in.run(0, ts+"stop")
}
