//go:build integration

package diagnosis_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/output"
)

// entry is one line of a JSON log.
type entry struct {
	Msg, Job, Op, Key, Delay, Class, Error, URL string
	RequestID                                   string `json:"request_id"`
	Status, Attempt                             int
	Retry                                       bool
	Header                                      map[string]string
}

// entries returns the lines of a JSON log that have the given message.
func entries(t *testing.T, log, message string) (found []entry) {
	t.Helper()
	for line := range strings.Lines(log) {
		var e entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("log line %q: %v", line, err)
		}
		if e.Msg == message {
			found = append(found, e)
		}
	}
	return found
}

// flakyS3 starts a server that fails the first request of each kind with status 500, and returns its
// location. The request ID of such a response is the kind.
func flakyS3(t *testing.T) string {
	t.Helper()
	server := fakes3.New(fakes3.Habits{})
	var seen sync.Map
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind, query := "", r.URL.Query()
		switch {
		case query.Get("partNumber") == "2" && r.Method == http.MethodPut:
			kind = "part"
		case r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/d/3"):
			kind = "put"
		case query.Has("list-type") && query.Get("max-keys") == "1":
			kind = "preflight"
		case query.Has("list-type"):
			kind = "list"
		}
		if _, again := seen.LoadOrStore(kind, true); again || kind == "" {
			server.ServeHTTP(w, r)
			return
		}
		w.Header().Set("X-Amz-Request-Id", kind)
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprint(w, "<Error><Code>InternalError</Code></Error>")
	}))
	t.Cleanup(front.Close)
	return "s3://bucket/?region=us-east-1&anonymous=true&endpoint=" + front.URL
}

// wantAttempts checks that a log has one retried attempt for each request ID in keys, with its key.
func wantAttempts(t *testing.T, log string, keys map[string]string) {
	t.Helper()
	for _, e := range entries(t, log, "attempt failed") {
		key, ok := keys[e.RequestID]
		delay, _ := time.ParseDuration(e.Delay)
		if !ok || e.Key != key || e.Job != "j" || e.Op == "" || e.Status != 500 || e.Attempt != 1 || !e.Retry || delay <= 0 {
			t.Errorf("logged %+v, want a retried first attempt of job j with status 500 and one of the request IDs and keys %q", e, keys)
		}
		delete(keys, e.RequestID)
	}
	if len(keys) > 0 {
		t.Errorf("the attempts %q were not logged:\n%s", keys, log)
	}
}

func TestFailedAttemptsAreLogged(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("large", strings.Repeat("x", 6<<20))
	file := filepath.Join(b.Dir, "log")
	_, errs := b.Run(exitcode.OK, "import", b.Src, flakyS3(t), "--id", "j", "--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5MiB",
		"--log-level", "debug", "--log-format", "json", "--log-file", file)
	wantAttempts(t, readFile(t, file), map[string]string{"preflight": "", "list": "", "put": "d/3", "part": "large"})
	if log := readFile(t, file); strings.Contains(log, "election") {
		t.Errorf("the log has lines of the job's internal cluster:\n%s", log)
	}
	if strings.Contains(errs, "attempt failed") {
		t.Errorf("the log also went to stderr:\n%s", errs)
	}
}

func TestFailedAttemptsOfCommandsWithoutStateAreLogged(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{{"plan"}, {"import", "--dry-run"}} {
		b := treetest.NewBench(t)
		_, errs := b.Run(exitcode.OK, append(command, b.Src, flakyS3(t), "--set", "id=j", "--log-level", "debug", "--log-format", "json")...)
		wantAttempts(t, errs, map[string]string{"preflight": "", "list": ""})
	}
}

func TestFailedAttemptsOfAListingAreLogged(t *testing.T) {
	t.Parallel()
	_, errs := treetest.NewBench(t).Run(exitcode.OK, "size", flakyS3(t), "--log-level", "debug")
	output.Contains(t, "the log", errs, "request_id=preflight", "request_id=list")
}

func TestNodeLogsFailedAttemptsAndObjects(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t, "--log-level", "debug", "--log-format", "json", "--dump", "headers")
	n.Run(exitcode.OK, "ctl", "add", "--yes", "--id", "j", n.Src, flakyS3(t))
	n.Reaches("j", fsm.Succeeded)
	log := n.Log.String()
	output.Contains(t, "the node's log", log, `"msg":"attempt failed","component":"job","job":"j","op":"put","key":"d/3"`,
		`"msg":"http request","component":"job","job":"j","side":"destination"`)

	failKey(n.Bench, "d/4")
	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("files", "retries: 0"))
	n.Reaches("files", fsm.Failed)
	output.Contains(t, "the node's log", n.Log.String(), `"msg":"object failed","component":"job","job":"files"`, `"key":"d/4","outcome":"failed","class":"permanent"`)
}

func TestResumedReadIsLogged(t *testing.T) {
	t.Parallel()
	const content = "0123456789"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", `"v1"`)
		if span := r.Header.Get("Range"); span != "" && span != "bytes=0-" && span != "bytes=0-9" {
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
			return
		}
		w.Header().Set("Accept-Ranges", "bytes")
		w.Header().Set("Content-Length", "10")
		fmt.Fprint(w, content[:4])
	}))
	defer server.Close()
	b := treetest.NewBench(t)
	b.App.Stores["urllist"] = job.Providers()["urllist"]
	list := filepath.Join(b.Dir, "urls.txt")
	must(t, os.WriteFile(list, []byte(server.URL+"/f.txt\n"), 0o600))
	_, errs := b.Run(exitcode.OK, "import", "urllist:"+list, b.Dst, "--id", "j", "--log-level", "debug")
	output.Contains(t, "the log", errs, `msg="attempt failed" job=j op=get`, "retry=true", "at offset 4")
}

func TestLogFileIsPrivateAndLeftAlone(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	inSource, inDestination := filepath.Join(b.Src, "d", "run.log"), filepath.Join(b.Dst, "d", "run.log")
	must(t, os.WriteFile(inSource, []byte("earlier\n"), 0o644))
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--log-file", inSource)
	if _, err := os.Stat(inDestination); err == nil {
		t.Error("the log file was copied")
	}
	output.Contains(t, "the log", readFile(t, inSource), "earlier\n", "level=INFO")
	if info, err := os.Stat(inSource); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("Stat(log file) = %v, %v; want mode 0600", info, err)
	}

	must(t, os.Remove(inSource))
	for _, command := range [][]string{{"plan"}, {"import"}} {
		out, _ := b.Run(exitcode.OK, append(command, b.Src, b.Dst, "--set", "delete.mode=apply", "--set", "delete.max_share=50%", "-vv", "--log-file", inDestination)...)
		if _, err := os.Stat(inDestination); err != nil || strings.Contains(out, "run.log") {
			t.Errorf("%s treated the log file as an object of the destination (%v):\n%s", command, err, out)
		}
	}
}

func TestLogFileHasTheReasonForFailure(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "log")
	b.Run(exitcode.Fatal, "import", filepath.Join(b.Dir, "absent"), b.Dst, "--log-file", file)
	output.Contains(t, "the log", readFile(t, file), `msg="command failed" exit_code=1`, "absent")
}

func TestInvalidLogFlags(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, flag := range []string{"--log-level", "--log-format", "--dump"} {
		_, errs := b.Run(exitcode.Usage, "import", b.Src, b.Dst, flag, "bodies")
		output.Contains(t, "stderr", errs, flag, `"bodies"; allowed: `)
	}
	_, errs := b.Run(exitcode.Fatal, "import", b.Src, b.Dst, "--log-file", b.Dir)
	output.Contains(t, "stderr", errs, "check --log-file")
}

func TestNodeLogsFailedObjectsAtABoundedRate(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t, "--log-level", "info", "--log-format", "json")
	const objects = 250 // more than two windows admit
	for i := range objects {
		key := fmt.Sprint("many/", i)
		n.Write(key, "content")
		must(t, os.MkdirAll(filepath.Join(n.Dst, key, "in the way"), 0o755))
		must(t, os.WriteFile(filepath.Join(n.Dst, key, "in the way", "file"), nil, 0o600))
	}
	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("files", "retries: 0"))
	n.Reaches("files", fsm.Failed)
	logged := entries(t, n.Log.String(), "object failed")
	if len(logged) < 100 || len(logged) >= objects || !strings.HasPrefix(logged[0].Key, "many/") || logged[0].Error == "" {
		t.Errorf("logged %d of %d failed objects, want at least 100 with their keys and errors, but not all", len(logged), objects)
	}
	output.Contains(t, "the node's log", n.Log.String(), "many objects are failing")
}
