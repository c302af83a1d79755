//go:build integration

package buckets_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/oracle/migration"
	"github.com/bucketbrigade/brigade/test/servers"
)

// finding marks a bug in the program, as opposed to a failure of the test's own tools.
const finding = "FINDING:"

// server is a kind of S3 server.
type server struct {
	start func(testing.TB) *servers.S3Server
	minio bool
}

// world holds the servers and the job of one sequence.
type world struct {
	sequence
	t        *testing.T
	src, dst *account.Client
	urls     []string
	front    *front
	runner   runner
	writers  []*account.Writer // for the buckets of the plan
	state    migration.Pass    // the latest pass
}

func newWorld(t *testing.T, s sequence, from, to server) *world {
	src, dst, dir := from.start(t), to.start(t), t.TempDir()
	w := &world{sequence: s, t: t, src: account.New(src), dst: account.New(dst), front: startFront(t, dst)}
	w.state = migration.Pass{Job: w.job, Past: migration.Past{}, Foreign: map[string]bool{}, KeepsIDs: from.minio && to.minio}
	w.urls = []string{
		fmt.Sprintf("s3://%s?endpoint=%s&region=%s", w.job.Bucket, src.URL, src.Region),
		fmt.Sprintf("s3://%s?endpoint=%s&region=%s", w.job.Target(w.job.Bucket), w.front.URL, dst.Region),
	}
	program := driver.Program{Path: brigade, Env: slices.Concat([]string{"XDG_STATE_HOME=" + dir, "XDG_CONFIG_HOME=" + dir},
		driver.Credentials(src.AccessKey, src.SecretKey, "SRC"), driver.Credentials(dst.AccessKey, dst.SecretKey, "DST"))}
	w.runner = &localRunner{t, program}
	if w.onNode {
		w.runner = &nodeRunner{t: t, program: program, data: filepath.Join(dir, "node")}
	}
	must(t, w.src.Fill(t.Context(), w.plan))
	for i := range w.plan.Buckets {
		w.writers = append(w.writers, w.src.NewWriter(w.plan.Name(i), rand.New(rand.NewPCG(^s.plan.Seed, uint64(i)))))
		if w.create {
			continue
		}
		target, kind := w.job.Target(w.plan.Name(i)), w.plan.Kind(i)
		if kind == account.Suspended {
			kind = account.Enabled
		}
		must(t, w.dst.CreateBucket(t.Context(), target, kind))
		w.state.Foreign[target] = true
	}
	w.state.After = w.read(w.dst)
	return w
}

func (w *world) read(c *account.Client) account.State {
	state, err := c.Read(w.t.Context(), "")
	must(w.t, err)
	return state
}

// play runs the passes of the sequence, and then one that must write nothing.
func (w *world) play() {
	w.t.Log(&w.sequence)
	for i, e := range w.passes {
		w.changeSource(i, e)
		w.pass(fmt.Sprint("pass ", i+1), e, "succeeded")
	}
	w.pass("the pass without changes", events{}, "succeeded")
	// With --at, a multipart object may lack the checksum that would let the pass skip it.
	// A deletion is put off while its object may be newer than the pass.
	lateDeletions := w.job.Deletes && countKeys(w.state.After) < countKeys(w.state.Before)
	if writes := w.front.expect(events{}); writes > 0 && !(w.at && w.plan.Multipart > 0) && !lateDeletions {
		w.t.Fatalf("%s the pass without changes sent %d writes, want 0", finding, writes)
	}
	if w.job.Versions {
		w.conflict()
	}
}

func countKeys(state account.State) (n int) {
	for _, b := range state {
		n += len(b.Keys)
	}
	return n
}

// changeSource makes the changes that precede the pass with index i.
func (w *world) changeSource(i int, e events) {
	if e.expires {
		w.expire()
	} else if w.job.Versions {
		w.replace()
	}
	if e.newBucket {
		must(w.t, w.src.Fill(w.t.Context(), account.Plan{Seed: w.plan.Seed, Prefix: fmt.Sprint("new-", i), Buckets: 1, Versions: 5}))
	}
	w.write(e.changes)
	if w.at && (i == 0 || !w.onNode) {
		w.state.Job.At = account.PointInTime()
		w.write(5)
	}
	w.state.Source = w.read(w.src)
	w.state.Past.Add(w.state.Source)
}

func (w *world) write(n int) {
	for i, writer := range w.writers {
		if kind := w.plan.Kind(i); kind != account.Suspended || !w.plan.NoNull {
			must(w.t, writer.Write(w.t.Context(), kind, n))
		}
	}
}

// expire deletes the oldest version of some keys, as a lifecycle rule does. It skips a version whose
// content occurs again, because its copy could not be told from a duplicate.
func (w *world) expire() {
	for name, b := range w.state.Source {
		for key, history := range b.Keys {
			oldest, rest := history[0], history[1:]
			if len(rest) == 0 || oldest.Size < 100 || oldest.Lock != (account.Lock{}) || rest[0].Marker || rest[0].ID == account.NullID ||
				slices.ContainsFunc(rest, func(v account.Version) bool { return v.SHA256 == oldest.SHA256 }) {
				continue
			}
			must(w.t, w.src.Delete(w.t.Context(), name, key, oldest.ID))
		}
	}
}

// replace deletes the current version of some keys by its ID. If that is the only version, it first writes
// another. Otherwise an older one becomes current, which only a job that hides newer versions must follow.
func (w *world) replace() {
	for name, b := range w.state.Source {
		for key, history := range b.Keys {
			last, rest := history[len(history)-1], history[:len(history)-1]
			unsuitable := func(v account.Version) bool { return v.ID == account.NullID || v.SHA256 == last.SHA256 }
			if b.Settings[account.Versioning] != "Enabled" || last.Size < 100 || last.Size%2 == 1 || last.ID == account.NullID ||
				last.Lock != (account.Lock{}) || slices.ContainsFunc(rest, unsuitable) {
				continue
			}
			if len(rest) == 0 {
				_, err := w.src.Put(w.t.Context(), name, key, account.Object{Data: []byte("replaces " + last.ID), ContentType: "text/plain"})
				must(w.t, err)
			} else if !w.hides || rest[len(rest)-1].Marker {
				continue
			}
			must(w.t, w.src.Delete(w.t.Context(), name, key, last.ID))
		}
	}
}

// conflict adds a version of its own to one history at the destination. The next pass must fail that
// key and leave it unchanged, unless the job may hide the version.
func (w *world) conflict() {
	const key = "k0"
	for _, name := range slices.Sorted(maps.Keys(w.state.Source)) {
		target := w.job.Target(name)
		if !w.job.Selects(name) || !strings.EqualFold(w.state.After[target].Settings[account.Versioning], "Enabled") {
			continue
		}
		_, err := w.dst.Put(w.t.Context(), target, key, account.Object{Data: []byte("from another client")})
		must(w.t, err)
		w.state.After = w.read(w.dst)
		if w.hides {
			at, history := [2]string{name, key}, w.state.After[target].Keys[key]
			w.state.Past[at] = append(w.state.Past[at], history[len(history)-1])
			w.state.Past.Add(w.state.Source)
			w.pass("the pass after a foreign write", events{}, "succeeded")
			return
		}
		w.pass("the pass after a foreign write", events{}, "failed")
		if got := w.state.Report.Outcome(name, key); got != "failed" {
			w.t.Fatalf("%s after a foreign write, the outcome of %s/%s is %q, want failed", finding, name, key, got)
		}
		return
	}
}

// pass runs one pass to its end, which must be the state want. The oracle also checks the
// destination after a kill.
func (w *world) pass(name string, e events, want string) {
	args := slices.Concat(w.urls, w.flags(), []string{"--id", jobID})
	if w.at {
		args = append(args, "--at", w.state.Job.At.Format(time.RFC3339Nano))
	}
	w.front.expect(e)
	status := w.runner.run(args, w.front.killed)
	if status == nil {
		w.front.CloseClientConnections()
		w.judge(name+" was killed and", nil)
		w.front.expect(events{})
		status = w.runner.run(args, nil)
	}
	w.judge(name, status)
	if status.State != want {
		for _, e := range status.Errors {
			w.logHistories(e.Key)
		}
		w.t.Fatalf("%s %s is %s, want %s: %s\n%+v", finding, name, status.State, want, status.Reason, status.Errors)
	}
}

// logHistories logs the entries of a key from the job's status.
func (w *world) logHistories(key string) {
	name := w.job.Bucket
	if name == "" {
		name, key, _ = strings.Cut(key, "/")
	}
	log := func(side string, b *account.Bucket) {
		if b == nil {
			return
		}
		for _, v := range b.Keys[key] {
			w.t.Logf("%s/%s %s: %v %s %s", name, key, side, v, v.Modified.Format(time.StampMilli), v.ID)
		}
	}
	log("at the source", w.state.Source[name])
	log("before", w.state.Before[w.job.Target(name)])
	log("after", w.state.After[w.job.Target(name)])
}

// judge has the oracle check the destination. status is nil after a kill.
func (w *world) judge(name string, status *driver.Job) {
	p := &w.state
	p.Before, p.After, p.Report, p.Succeeded = p.After, w.read(w.dst), nil, false
	if status != nil {
		file := filepath.Join(w.t.TempDir(), "report.jsonl")
		p.Succeeded = status.State == "succeeded"
		_, failure := w.runner.ctl("report", jobID, "--output", file) // also fails if a bucket has failed
		report, err := migration.ReadReport(file, w.job.Bucket)
		if err != nil || failure != nil && p.Succeeded {
			w.t.Fatalf("%s %s ended with %+v, but has no report: %v", finding, name, status, errors.Join(failure, err))
		}
		p.Report = report
	}
	if breaches := migration.Judge(*p); len(breaches) > 0 {
		w.t.Fatalf("%s %s has %s", finding, name, migration.Summary(breaches))
	}
}
