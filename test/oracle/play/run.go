package play

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/oracle"
)

// longest is the timeout for one run of the program. It is far more than a run needs.
const longest = 2 * time.Minute

// said is the result of one run of the program.
type said struct {
	exit           int
	killed         bool
	early          bool // a node's job was paused before its first pass
	stdout, stderr string
	records        []oracle.Record
}

// paused reports whether the job is paused, for example because a store rejected too many requests.
func (s *said) paused() bool { return s.exit == 1 && strings.Contains(s.stdout, `"state":"paused"`) }

// reachedStopAfter reports whether stop_after paused the job.
func (s *said) reachedStopAfter() bool {
	return s.paused() && strings.Contains(s.stdout, `"class":"stop_after"`)
}

// outdated reports whether the run found that its resumed pass had missed a change.
func (s *said) outdated() bool { return strings.Contains(s.stderr, "is needed to catch up") }

// maxRuns limits how often one step resumes a job that stop_after has paused.
const maxRuns = 40

// runStep runs the program for a step, after a dry run if the step has one. It repeats the run for
// as long as stop_after pauses the job.
func (w *world) runStep(s Step) ([]oracle.Breach, error) {
	if s.Do == Retry && (w.pass != nil || w.last == nil || w.last.Outcome.State != "failed") {
		return nil, nil // nothing to retry
	}
	w.predicted = nil
	w.ageDirectories()
	// An import with other options abandons an unfinished pass. A node's job is edited between passes.
	abandons := w.pass != nil && w.job == nil && !w.wanted.sameJob(w.options)
	if (w.pass == nil || abandons) && s.Do != Retry && s.Do != Verify {
		if w.wanted.conflict() {
			return w.expectRejection()
		}
		w.unfinished = w.unfinished || abandons && !w.options.has(Since)
		w.options, w.pass, w.abandoned = maps.Clone(w.wanted), nil, w.abandoned || abandons
		if s.DryRun {
			if found, err := w.dryRun(); len(found) > 0 || err != nil {
				return found, err
			}
		}
	}
	for range maxRuns {
		found, err := w.run(s)
		if len(found) > 0 || err != nil || s.Once || !w.stoppedAfter {
			return found, err
		}
		s = Step{Do: Run}
	}
	what := fmt.Sprintf("the pass has not finished after %d runs", maxRuns)
	return []oracle.Breach{{Promise: oracle.Ends, What: what}}, nil
}

// run runs the program once and checks the pass so far.
func (w *world) run(s Step) ([]oracle.Breach, error) {
	id := "job"
	if s.Do == Verify {
		id = "check"
	}
	before, err := w.dst.all()
	if err != nil {
		return nil, err
	}
	faults := w.faults
	w.faults = nil
	defer w.calm()
	for _, fault := range faults {
		if err := w.inject(fault); err != nil {
			return nil, err
		}
	}
	p := w.begin(s, before)
	for _, fault := range faults {
		if fault.Do == Alter || fault.Do == Revert || fault.Do == Lose {
			p.Tampered[fault.Key] = true
		}
	}
	var out *said
	if w.job != nil {
		out, err = w.job.steer(w, s)
	} else {
		p.LastRun = time.Now()
		out, err = w.start(s, id)
	}
	if err := errors.Join(err, w.writerErr); err != nil {
		return nil, err
	}
	p.Ended = time.Now()
	if out.outdated() { // The oracle judges the pass together with the one that catches up.
		p.DryRun = nil
		w.adoptStrays(p)
	}
	if p.SourceAfter, err = w.src.all(); err != nil {
		return nil, err
	}
	if p.After, err = w.dst.all(); err != nil {
		return nil, err
	}
	for key := range w.veiled {
		if o, ok := p.After.Objects[key]; ok {
			o.Locked = true
			p.After.Objects[key] = o
		}
	}
	w.stoppedAfter = w.options.has(StopAfter) && out.reachedStopAfter()
	stopped := out.killed || w.stoppedAfter || len(w.hurt) > 0 && out.paused()
	if !stopped {
		if p.Outcome, err = outcomeOf(out); err != nil {
			return []oracle.Breach{{Promise: oracle.Ends, What: err.Error()}}, nil
		}
	}
	found := slices.Concat(w.writesAtSource(), w.beyondStopAfter(before, p.After), oracle.Judge(p), w.unpreserved(p), w.lostTags(p),
		w.unmetRequests(p), w.unlikeTool(p))
	if out.killed && (out.early || w.job == nil && w.passes(id) == w.begun) {
		clear(w.veiled)
		w.pass = nil // it was killed before its pass began
		return found, nil
	}
	w.finish(p, stopped)
	return found, nil
}

// begin returns the pass that a run belongs to.
func (w *world) begin(s Step, before oracle.Shelf) *oracle.Pass {
	if w.pass == nil && s.Do == Retry {
		w.pass = w.last // a retry continues the previous pass
	}
	if w.pass != nil && s.Do != Verify {
		if s.Do == Restart {
			w.adoptStrays(w.pass)
		}
		return w.pass
	}
	p := &oracle.Pass{Source: &w.history, Began: time.Now(), Before: before, Job: oracle.Job{
		Type: "copy", SourceSums: w.src.sums(), DestinationSums: w.dst.sums(),
	}}
	p.Hurt = func(key string) bool { return w.hurt[key] || !w.can(key) && !w.mustClearPath(p, key) }
	p.IsLog = w.options.logMatcher()
	p.Tampered, p.DryRun = map[string]bool{}, w.predicted
	if w.abandoned { // This pass has to remove the temporary files of the abandoned one.
		p.Interrupted, p.Before.Objects = true, maps.Clone(before.Objects)
		maps.DeleteFunc(p.Before.Objects, func(key string, _ oracle.Object) bool {
			return strings.Contains(key, ".brigade-")
		})
	}
	if w.options.has(Backup) || w.options.has(Trash) {
		p.Aside = &oracle.Aside{Folder: w.options.get(Backup), Trash: w.options.get(Trash), Meddled: map[string]bool{}}
	}
	if s.Do == Verify {
		p.Type = "verify"
		p.Hurt = func(key string) bool { return w.veiled[key] || !w.can(key) }
		return p
	}
	p.Filter, p.Update = w.filter(), w.options.has(Update)
	if list := w.options[List]; len(list) > 0 {
		p.Chosen = func(key string) bool { return slices.Contains(list, key) }
	}
	if w.options.has(Delete) {
		p.Deletes = &oracle.Deletes{
			Plan: w.options.get(Delete) == "plan", Came: map[string]bool{}, Doubt: w.doubt(),
			Excluded: w.options.has(DeleteExcluded), PruneDirs: w.options.has(PruneDirs),
			Hidden:         func(key string) bool { return w.blind != "" && key >= w.blind },
			MaybeUnmounted: w.maybeUnmounted,
		}
	}
	w.pass, w.begun = p, w.passes("job")
	return p
}

// adoptStrays allows the job to delete the stray objects that arrived during p, because a new pass
// finds them already in place.
func (w *world) adoptStrays(p *oracle.Pass) {
	if p.Deletes == nil {
		return
	}
	for key := range p.Deletes.Came {
		_, p.Deletes.Came[key] = w.history.Now(key)
	}
}

// doubt returns how long an object must have been at the destination before a pass has to delete it.
func (w *world) doubt() time.Duration {
	if w.To == "disk" {
		return time.Second
	}
	return 3 * time.Second
}

// passes returns the number of passes that an import has started, according to its log.
func (w *world) passes(id string) int { return w.logged(id, "pass started") }

// logged returns how often an import has logged a message.
func (w *world) logged(id, message string) int {
	// no log means no messages
	told, _ := os.ReadFile(filepath.Join(w.dir, "state", "jobs", id, "brigade.log"))
	return bytes.Count(told, fmt.Appendf(nil, "msg=%q", message))
}

// finish cleans up after a run. It also ends the pass, unless the run was stopped early.
func (w *world) finish(p *oracle.Pass, stopped bool) {
	clear(w.veiled)
	if stopped {
		p.Interrupted = true
		return
	}
	if p.Type == "verify" {
		return
	}
	w.pass, w.last, w.abandoned = nil, p, false
	w.unfinished = w.unfinished || p.Outcome.State != "succeeded" && !w.options.has(Since)
	clear(w.hurt)
	for i := range p.Outcome.Records {
		r := &p.Outcome.Records[i]
		w.proven[r.ExactKey()] = r.Outcome == "copied" || r.Outcome == "skipped"
	}
}

// writesAtSource returns a breach if the source received any write requests.
func (w *world) writesAtSource() []oracle.Breach {
	if f := frontOf(w.src); f != nil && f.written() > 0 {
		return []oracle.Breach{{Promise: oracle.Reads, What: fmt.Sprintf("the source received write requests (%d)", f.written())}}
	}
	return nil
}

// arguments returns the program's command line for a step.
func (w *world) arguments(s Step, id string) ([]string, error) {
	line := []string{"import", w.src.location(), w.dst.location(), "--id", id, "--state-dir", filepath.Join(w.dir, "state"), "--yes", "--json",
		"--concurrency", "4", "--set", fmt.Sprintf("task.objects=%d", w.Tasks)}
	switch s.Do {
	case Restart:
		line = append(line, "--restart")
	case Verify:
		return append(line, "--type", "verify"), nil
	}
	flags, err := w.flags()
	return append(line, flags...), err
}

// start runs an import until it exits or the step kills it.
func (w *world) start(s Step, id string, flags ...string) (*said, error) {
	args, err := w.arguments(s, id)
	if err != nil {
		return nil, err
	}
	args = append(args, flags...)
	ctx, cancel := context.WithTimeout(context.Background(), longest)
	defer cancel()
	cmd := driver.Program{Path: w.binary, Env: driver.Credentials(accessKey, secretKey, "SRC", "DST")}.Command(ctx, args...)
	killStep := 8 * time.Millisecond
	if w.SlowSource {
		killStep = 100 * time.Millisecond
		cmd.Env = append(cmd.Env, "BRIGADE_LOG=debug")
	}
	kill, killed := w.killer(s, cmd)
	w.watch(kill)
	defer w.calm()
	run, err := driver.Capture(cmd)
	if err != nil {
		return nil, err
	}
	// There are no requests to count, so use a timer.
	if s.Kill > 0 && w.From == "disk" && w.To == "disk" {
		late := time.AfterFunc(time.Duration(s.Kill)*killStep, func() {
			killed.Store(true)
			run.Kill()
		})
		defer late.Stop()
	}
	r := run.Result()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("the program did not exit within %v: %s", longest, r.Stderr)
	}
	out := &said{exit: r.Code, killed: killed.Load() && r.Code < 0, stdout: r.Stdout, stderr: r.Stderr}
	if out.killed {
		return out, nil
	}
	out.records, err = w.records(id)
	return out, err
}

// watch installs a function that is called for every request to either store.
func (w *world) watch(each func()) {
	for _, side := range []shelf{w.src, w.dst} {
		if f := frontOf(side); f != nil {
			f.watch(each)
		}
	}
}

// calm ends all faults.
func (w *world) calm() {
	for _, end := range w.ends {
		end()
	}
	w.ends = nil
	for _, side := range []shelf{w.src, w.dst} {
		if f := frontOf(side); f != nil {
			f.clear()
		}
	}
}

// killer returns a request hook that kills the program at the request that the step specifies, and
// a flag that records whether it did.
func (w *world) killer(s Step, cmd *exec.Cmd) (each func(), killed *atomic.Bool) {
	killed = &atomic.Bool{}
	if s.Kill == 0 {
		return nil, killed
	}
	var requests atomic.Int64
	return func() {
		if requests.Add(1) == int64(s.Kill) {
			killed.Store(true)
			_ = cmd.Process.Kill() // the process may already have exited
		}
	}, killed
}

// outcomeOf parses the program's report. An error indicates a bug in the program.
func outcomeOf(out *said) (*oracle.Outcome, error) {
	if out.exit != 0 && out.exit != 3 && out.exit != 4 {
		return nil, fmt.Errorf("the program exited with code %d: %s%s", out.exit, tail(out.stdout), tail(out.stderr))
	}
	return oracle.NewOutcome(out.exit, []byte(out.stdout), out.records)
}

// records reads an import's report. It returns nil if the import wrote none.
func (w *world) records(id string) ([]oracle.Record, error) {
	f, err := os.Open(filepath.Join(w.dir, "state", "jobs", id, "report.jsonl.zst"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open the records: %w", err)
	}
	defer f.Close()
	return oracle.ReadReport(f)
}

func tail(s string) string { return s[max(0, len(s)-1500):] }

// Finding describes the breaches that a sequence uncovered.
type Finding struct {
	*Sequence
	Step     int // 1-based index of the step that failed
	Breaches []oracle.Breach
	Err      error // set if the test harness itself failed
}

// Kind summarizes a finding by its pair of stores, its injected faults and the broken promise.
func (f *Finding) Kind() string {
	if f.Err != nil {
		return "no result: " + f.Err.Error()
	}
	deeds := map[string]bool{}
	for _, s := range f.Steps[:f.Step] {
		switch {
		case s.Kill > 0:
			deeds["kill"] = true
		case s.Do == Set:
			deeds[string(s.Option)] = true
		case s.Do != Write && s.Do != Run && s.Do != Next && s.Do != Remove:
			deeds[string(s.Do)] = true
		}
	}
	return fmt.Sprintf("%s -> %s, %s: %s", f.From, f.To, strings.Join(slices.Sorted(maps.Keys(deeds)), " "), f.Breaches[0].Promise)
}

// String returns the sequence's steps, followed by the breaches.
func (f *Finding) String() string {
	if f.Err != nil {
		return fmt.Sprintf("%s\nstep %d: %v", f.Sequence, f.Step, f.Err)
	}
	text := fmt.Sprintf("%s\nbroken by step %d:", f.Sequence, f.Step)
	for _, b := range f.Breaches {
		text += "\n  * " + b.String()
	}
	return text
}

// Program is the program under test.
type Program struct {
	Path string
	Node *Node // used by the sequences that run on a node

	// Disk and LosePower are needed for the sequences in which the destination loses power. Disk is
	// a directory on the file system whose power LosePower cuts.
	Disk      string
	LosePower func()

	// MountSlowly and OnSplits are needed for the sequences with SlowSource. MountSlowly shows dir at a new
	// path. OnSplits receives the number of times that a sequence's scans were split.
	MountSlowly func(dir, at string) (unmount func() error, err error)
	OnSplits    func(n int)
}

// Play runs a sequence in dir and returns the first finding, or nil. After a finding that concerns
// only reporting, it continues, and prefers a later finding that is more severe.
func Play(s *Sequence, by Program, dir string) *Finding {
	to := filepath.Join(dir, "dst")
	if s.LosesPower {
		to = filepath.Join(by.Disk, fmt.Sprint(s.Seed, "-", filepath.Base(dir)), "dst")
		defer os.RemoveAll(filepath.Dir(to))
	}
	w, err := newWorld(s, by.Path, dir, to)
	if err != nil {
		return &Finding{Sequence: s, Err: err}
	}
	if s.LosesPower {
		// A job does not continue in a directory that has been lost and created again.
		if err := fsutil.SyncDir(to); err != nil {
			return &Finding{Sequence: s, Err: err}
		}
	}
	if src, _ := w.src.(*disk); s.SlowSource {
		src.mount = src.root + ".mount"
		unmount, err := by.MountSlowly(src.root, src.mount)
		if err != nil {
			return &Finding{Sequence: s, Err: err}
		}
		defer unmount() //nolint:errcheck // the test then fails to remove its directory
		defer func() { by.OnSplits(w.logged("job", "split a scan of files")) }()
	}
	if s.ByNode {
		w.job = by.Node.newJob()
	}
	defer w.close()
	do := w.do
	if s.Moves {
		m := newMover(w, by.LosePower)
		defer m.kill()
		do = m.do
	}
	var told *Finding
	for i, step := range s.Steps {
		found, err := do(step)
		if err == nil && len(found) == 0 {
			continue
		}
		f := &Finding{Sequence: s, Step: i + 1, Breaches: found, Err: err}
		if err != nil || found[0].Promise.Worst() {
			return f
		}
		if told == nil {
			told = f
		}
	}
	return told
}
