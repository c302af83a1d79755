//go:build integration && figures

package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	sinkserver "github.com/bucketbrigade/brigade/test/sink"
)

// bucketGauge is a destination without buckets. It tracks the buckets that have been created but
// have not received an object yet.
type bucketGauge struct {
	*sinkserver.Server
	mu               sync.Mutex
	created, waiting map[string]bool
	maxWaiting       int
}

func (g *bucketGauge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	g.mu.Lock()
	if r.Method == http.MethodPut && key == "" {
		g.created[bucket], g.waiting[bucket] = true, true
	} else if r.Method == http.MethodPut {
		delete(g.waiting, bucket)
	}
	g.maxWaiting = max(g.maxWaiting, len(g.waiting))
	exists := bucket == "" || g.created[bucket]
	g.mu.Unlock()
	if !exists {
		http.Error(w, "<Error><Code>NoSuchBucket</Code></Error>", http.StatusNotFound)
		return
	}
	g.Server.ServeHTTP(w, r)
}

// TestFigureFiveThousandBuckets plans, copies and reports 5,000 buckets with one object each.
func TestFigureFiveThousandBuckets(t *testing.T) {
	const buckets, maxRunning, maxMemory = 5000, 16, 1 << 30
	source := http.NewServeMux()
	source.Handle("/", sinkserver.New(sinkserver.Options{}))
	source.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<ListAllMyBucketsResult><Buckets>")
		for i := range buckets {
			fmt.Fprintf(w, "<Bucket><Name>bucket-%d</Name></Bucket>", i)
		}
		fmt.Fprint(w, "</Buckets></ListAllMyBucketsResult>")
	})
	from := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if bucket, key, _ := strings.Cut(r.URL.Path[1:], "/"); bucket != "" {
			r.URL.Path = "/syn1-1024/" + key // Every bucket has the same content.
		}
		source.ServeHTTP(w, r)
	}))
	gauge := &bucketGauge{Server: sinkserver.New(sinkserver.Options{}), created: map[string]bool{}, waiting: map[string]bool{}}
	job := []string{
		"s3://?endpoint=" + from, "s3://?endpoint=" + fakehttp.Start(t, gauge),
		"--all-buckets", "--set", "buckets.settings=none", "--json",
	}
	dir := diskDir(t)
	program := driver.Program{Path: shared.binary, Env: append(driver.Credentials("key", "secret", "SRC", "DST"), "XDG_STATE_HOME="+dir)}
	run := func(command string, args ...string) []byte {
		p, err := driver.Capture(program.Command(t.Context(), append([]string{command}, args...)...))
		if err != nil {
			t.Fatal(err)
		}
		r := p.Result()
		memory := p.State().SysUsage().(*syscall.Rusage).Maxrss << 10
		t.Logf("%s: %v, %v of CPU time, %d MiB", command, r.Elapsed, p.State().UserTime()+p.State().SystemTime(), memory>>20)
		if r.Code != 0 || memory > maxMemory {
			t.Fatalf("brigade %s exited with %d and used %d bytes, want 0 and at most %d:\n%.2000s%.2000s",
				command, r.Code, memory, maxMemory, r.Stderr, r.Stdout)
		}
		return []byte(r.Stdout)
	}
	run("plan", job...)
	for _, copies := range []int64{buckets, 0} {
		var d client.Job
		if err := json.Unmarshal(run("copy", job...), &d); err != nil || d.Objects.Found != buckets || d.Objects.Copied != copies {
			t.Fatalf("pass %d: %+v, %v; want %d found and %d copied", d.Pass, d.Objects, err, buckets, copies)
		}
	}
	run("ctl", "report", "@last", "--output", filepath.Join(dir, "report.csv"))
	run("verify-report", filepath.Join(dir, "report.csv"))
	t.Logf("at most %d buckets were in progress", gauge.maxWaiting)
	if n := gauge.Stats().Objects; n != buckets || gauge.maxWaiting > maxRunning {
		t.Errorf("%d objects arrived with %d buckets in progress, want %d with at most %d", n, gauge.maxWaiting, buckets, maxRunning)
	}
}
