//go:build integration

package localcmd_test

import (
	"crypto/md5"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
)

const (
	budgetObjects = 200
	budgetFixed   = 30 // the requests of a run that do not depend on the number of objects
	// budgetMigration is what a migration adds to that for its own plan, the buckets' settings and the
	// permissions of its last pass.
	budgetMigration = 50
	// budgetSample is what the plan and the pass of a first migration each add for their sample of ACLs.
	budgetSample = 64 + 16
	// withEvidence prepares nothing. It marks a step that saves requests through the job's state, which
	// brigade plan does not read.
	withEvidence = "evidence"
)

// budgetStep is one command. It runs on the stores and the state that the steps before it have
// left.
type budgetStep struct {
	before    string  // the argument of budgetBench.prepare
	line      string  // the command without its locations
	perObject float64 // the maximum number of requests per object
}

// TestHeavyRequestBudgets checks the number of requests that each command sends, and that its plan
// is within 20% of that. The cases run one at a time, because a starved task may repeat requests.
func TestHeavyRequestBudgets(t *testing.T) {
	const sync, migrate = "sync --yes --set=delete.max_share=100%", "migrate --yes"
	for ends, steps := range map[string][]budgetStep{
		"disk s3": {
			{"", "copy", 1}, {withEvidence, "copy", 0}, {"forget", "copy", 1}, {"", "check", 0}, {"change", "copy", 1},
			{"clear", sync, 0.1},
		},
		"s3 disk": {{"", "copy", 1}, {"", "copy", 0}, {"", "check", 0}, {"change", "copy", 1}},
		"s3 s3": {
			{"", "copy", 2}, {"", "copy", 0}, {"forget", "copy", 0}, {"", "check", 0}, {"", sync, 0}, {"change", "copy", 2},
			{"clear", sync, 1.1},
		},
		"s3":              {{"", "ls", 0}, {"", "size", 0}, {"", "rm --recursive --yes --set=delete.max_share=100%", 3}},
		"opaque s3":       {{"", "copy", 2}, {"age", "copy", 0}, {"forget", "copy", 1}},
		"oss same":        {{"", "copy", 2}, {"", "copy", 0}},
		"oss oss":         {{"", migrate, 3.1}, {"", migrate, 0}, {"", migrate + " --final", 2}},
		"history history": {{"", migrate, 4}, {"", migrate, 0}, {"", migrate + " --final", 2}},
	} {
		t.Run(ends, func(t *testing.T) {
			t.Chdir(t.TempDir()) // migrate writes its report there.
			b := &budgetBench{Bench: treetest.NewBench(t)}
			b.App.Stores = job.Providers()
			for i, kind := range strings.Fields(ends) {
				b.addStore(kind, []string{"SRC", "DST"}[i])
			}
			b.fill("first", 24*time.Hour)
			for i, step := range steps {
				b.prepare(step.before)
				args := append(strings.Fields(step.line), b.places...)
				planned, hasPlan := b.estimate(args)
				b.requests.Store(0)
				b.Run(exitcode.OK, args...)
				fixed := int64(budgetFixed)
				if args[0] == "migrate" {
					fixed += budgetMigration
				}
				if args[0] == "migrate" && i == 0 {
					fixed += 2 * budgetSample
				}
				got, most := b.requests.Load(), int64(step.perObject*budgetObjects)+fixed
				t.Logf("step %d, %s: %d requests, %d planned", i, step.line, got, planned)
				if step.before == "clear" && b.copies.Get("in/"+budgetKey(1)) != nil {
					t.Errorf("step %d, %s, deleted nothing", i, step.line)
				}
				if got > most {
					t.Errorf("step %d, %s, sent %d requests, want at most %d", i, step.line, got, most)
				}
				if hasPlan && step.before != withEvidence && max(got-planned, planned-got) > got/5+fixed {
					t.Errorf("step %d, %s, sent %d requests, want within 20%% of the plan's %d", i, step.line, got, planned)
				}
			}
		})
	}
}

// budgetBench is a bench whose servers count their requests.
type budgetBench struct {
	*treetest.Bench
	places   []string
	source   *memory.Bucket // nil for a directory
	copies   *memory.Bucket // the destination; nil for a directory
	etag     func([]byte) string
	requests atomic.Int64
}

// addStore adds the source or the destination.
func (b *budgetBench) addStore(kind, side string) {
	serve := func(h http.Handler) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			b.requests.Add(1)
			if r.URL.Query().Has("delete") {
				time.Sleep(20 * time.Millisecond) // Batches fill up while another one is in flight.
			}
			h.ServeHTTP(w, r)
		}))
		b.T.Cleanup(s.Close)
		return url.QueryEscape(s.URL)
	}
	var place string
	var bucket *memory.Bucket
	etag := func(data []byte) string { return fmt.Sprintf("%X", md5.Sum(data)) }
	switch kind {
	case "disk":
		place = filepath.Join(b.Dir, side)
	case "same":
		place = strings.Replace(b.places[0], "/in/", "/out/", 1)
	case "s3", "opaque":
		s := fakes3.New(fakes3.Habits{MinIO: true})
		place, bucket, etag = "s3://bucket/in/?region=us-east-1&endpoint="+serve(s), s.Bucket, s.ETag
		if kind == "opaque" { // The listings then have no checksums to compare.
			etag = func(data []byte) string { return "x" + s.ETag(data) }
		}
	default:
		s := fakeoss.New(fakeoss.Options{AccessKey: "key", SecretKey: "secret"})
		place, bucket = "oss://bucket/in/?region=cn-hangzhou&endpoint="+serve(s), s.NewBucket("bucket")
		if kind == "history" {
			bucket.SetVersioning("Enabled")
		}
	}
	if kind != "disk" {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = "key", "secret"
	}
	b.places = append(b.places, place)
	if side == "SRC" {
		b.Src, b.source, b.etag = place, bucket, etag
	} else {
		b.copies = bucket
	}
}

// budgetKey returns a key without a directory, because the requests for one depend on scheduling.
func budgetKey(i int) string { return fmt.Sprintf("%06d", i) }

// fill writes every source object. Recent objects get additional checks.
func (b *budgetBench) fill(text string, age time.Duration) {
	for i := range budgetObjects {
		data, at := fmt.Append(nil, text, i), time.Now().Add(-age)
		var err error
		if b.source == nil {
			b.Write(budgetKey(i), string(data))
			err = os.Chtimes(filepath.Join(b.Src, budgetKey(i)), at, at)
		} else {
			err = b.source.Put(&memory.Object{Key: "in/" + budgetKey(i), Data: data, ETag: b.etag(data), Type: "Normal", Modified: at}, nil)
		}
		if err != nil {
			b.T.Fatal(err)
		}
	}
}

// prepare can "forget" the state, "change" every source object, "age" the copies, or "clear" the
// source of all but one object.
func (b *budgetBench) prepare(change string) {
	switch change {
	case "age":
		copies, _ := b.copies.List("", "", budgetObjects)
		for _, o := range copies {
			aged := *o
			aged.Modified = time.Now().Add(-30 * time.Minute)
			b.copies.Replace(o, &aged)
		}
	case "forget":
		b.Env["XDG_STATE_HOME"] = b.T.TempDir()
	case "change":
		b.fill("longer", time.Hour)
	case "clear":
		b.prepare("age") // Recent objects are not deleted.
		for i := 1; i < budgetObjects; i++ {
			if b.source != nil {
				b.source.Delete("in/" + budgetKey(i))
			} else if err := os.Remove(filepath.Join(b.Src, budgetKey(i))); err != nil {
				b.T.Fatal(err)
			}
		}
	}
}

// estimate returns the number of requests in the plan of a command, if it has one.
func (b *budgetBench) estimate(args []string) (n int64, ok bool) {
	line, ok := map[string]string{
		"copy": "plan", "check": "plan --type=verify", "sync": "plan --set=delete.mode=apply", "migrate": "migrate --dry-run",
	}[args[0]]
	if !ok {
		return 0, false
	}
	rest := slices.DeleteFunc(slices.Clone(args[1:]), func(arg string) bool { return arg == "--yes" })
	out, _ := b.Run(exitcode.OK, slices.Concat(strings.Fields(line), rest, []string{"--json"})...)
	var plan struct {
		Requests struct{ List, Read, Write int64 }
	}
	if err := json.Unmarshal([]byte(out), &plan); err != nil {
		b.T.Fatalf("%s printed %s: %v", line, out, err)
	}
	return plan.Requests.List + plan.Requests.Read + plan.Requests.Write, true
}
