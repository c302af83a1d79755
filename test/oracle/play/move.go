package play

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/oracle"
)

// The options of a job that moves.
const (
	MoveMinAge    Option = "move.min_age"    // a duration; without a value, 0s
	MoveOverwrite Option = "move.overwrite"  // true
	MovePruneDirs Option = "move.prune_dirs" // true
	MoveEmptyDirs Option = "move.empty_dirs" // keep or delete
	MoveHandoff   Option = "move.handoff"    // true
	MoveCompare   Option = "compare"         // a mode
)

// replacedDir is the default backup directory of a job that moves.
const replacedDir = ".brigade-replaced/"

// maxDrainRuns is how many runs without faults may be needed to empty the source. The first may
// only finish an interrupted pass, and the next may discover that a skipped object differs.
const maxDrainRuns = 3

// mover plays the steps of a sequence whose job moves objects.
type mover struct {
	*world
	losePower func() // used only if LosesPower is set
	others    map[string]oracle.Object
	blocked   bool                            // the last check found a key that has to wait; see restoreNames
	process   atomic.Pointer[driver.Captured] // the local command; nil if none is running

	mu     sync.Mutex // serializes the requests that name a key; see tap
	oracle oracle.Moves
	taps   map[string]*tapFault // by key
	killAt string               // the key whose deletion kills the local command
	found  []oracle.Breach      // the breaches that the taps have noticed
	unseen map[string]bool      // the keys that a step has written since the program last asked about them
	taken  map[string][]byte    // the latest copy of each key that an application has taken
	// lingering holds functions that send the delayed delete requests to the source.
	lingering []func()
	// straggling holds functions that send the delayed writes to the destination.
	straggling []func()
}

func newMover(w *world, losePower func()) *mover {
	m := &mover{world: w, losePower: losePower, others: map[string]oracle.Object{}, taps: map[string]*tapFault{}, unseen: map[string]bool{}}
	m.oracle.Source, m.taken = &w.history, map[string][]byte{}
	for _, side := range []shelf{w.src, w.dst} {
		if f := frontOf(side); f != nil {
			f.inner = &tap{mover: m, inner: f.inner, atSource: side == w.src}
		}
	}
	return m
}

// do performs a step. It leaves to the world the steps that are the same for a copy.
func (m *mover) do(s Step) ([]oracle.Breach, error) {
	switch s.Do {
	case Next, Restart:
		return m.run(s)
	case Drain:
		return m.drain()
	case Follow:
		return m.follow(s)
	case Write:
		if m.Watch { // The job is running, so its faults must be in place already.
			if err := m.startFaults(); err != nil {
				return nil, err
			}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.unseen[s.Key] = true
		return nil, m.supply(s.Key, s.Size, s.Old)
	case Twin, Copied:
		return nil, m.putNamesake(s)
	case Stray:
		o, err := m.dst.put(s.Key, m.content(s.Size), time.Now().Add(-month), "")
		if !m.LosesPower { // The file has not been flushed.
			m.others[s.Key] = o
		}
		return nil, err
	}
	return m.world.do(s)
}

// supply writes a new version to the source. Unlike world.write, it does not make sure that a
// comparison can tell it from the previous one.
func (m *mover) supply(key string, size int, old bool) error {
	o := oracle.Object{Data: m.content(max(size, 5)), Modified: time.Now()} // long enough to be unique
	if old {
		o.Modified = m.created.Add(-month)
	}
	return m.history.Change(key, &o, func() (err error) {
		for range 3 { // The job may prune the new directory before the file is in it.
			var stored oracle.Object
			if stored, err = m.src.put(key, o.Data, o.Modified, ""); err == nil {
				o = stored
				break
			}
		}
		return err
	})
}

// putNamesake writes a destination object with the size and time of the source's, unless the
// destination has that key already.
func (m *mover) putNamesake(s Step) error {
	now, ok := m.history.Now(s.Key)
	if _, taken := read(m.dst, s.Key); !ok || taken {
		return nil
	}
	if s.Do == Twin {
		now.Data = altered(now.Data)
	}
	at := time.Now()
	if m.To == "disk" {
		at = now.Modified
	}
	// The file is not flushed, so that the job cannot take its durability for granted.
	_, err := m.dst.put(s.Key, now.Data, at, recorded(now.Modified))
	return err
}

// read returns the content of one object.
func read(s shelf, key string) (data []byte, ok bool) {
	if d, isDisk := s.(*disk); isDisk {
		data, err := os.ReadFile(d.path(key))
		return data, err == nil
	}
	if o := s.(*bucket).objects.Get(key); o != nil {
		return o.Data, true
	}
	return nil, false
}

// startFaults starts the faults that the steps since the last run have described.
func (m *mover) startFaults() error {
	faults := m.faults
	m.faults = nil
	for _, s := range faults {
		if slices.Contains(tapDeeds, s.Do) {
			m.mu.Lock()
			m.taps[s.Key] = &tapFault{Step: s}
			m.mu.Unlock()
		} else if err := m.inject(s); err != nil {
			return err
		}
	}
	return nil
}

// endFaults undoes startFaults.
func (m *mover) endFaults() {
	m.calm()
	m.mu.Lock()
	defer m.mu.Unlock()
	deliver(&m.lingering)
	clear(m.taps)
	m.killAt = ""
}

// run runs the job once, and checks both stores.
func (m *mover) run(s Step) ([]oracle.Breach, error) {
	m.options = maps.Clone(m.wanted)
	if s.DryRun {
		if found, err := m.dryRun(); len(found) > 0 || err != nil {
			return found, err
		}
	}
	if s.Do == Restart { // The job forgets the writes of a pass that it abandons.
		m.deliverWrites()
	}
	out, err := m.runWithFaults(s)
	if err != nil {
		return nil, err
	}
	found, err := m.judge(false)
	if !out.killed && !out.paused() && out.exit != 0 && out.exit != 3 {
		what := fmt.Sprintf("the program exited with code %d: %s%s", out.exit, tail(out.stdout), tail(out.stderr))
		found = append(found, oracle.Breach{Promise: oracle.Ends, What: what})
	}
	return found, err
}

// passTime acts as if no late write could arrive any more. A job would wait 15 minutes for that, so
// a new job takes its place.
func (m *mover) passTime() error {
	m.deliverWrites()
	switch {
	case !m.acceptsLateWrites():
		return nil
	case m.job == nil:
		return os.RemoveAll(filepath.Join(m.dir, "state"))
	}
	_, err := m.runWithFaults(Step{Do: Restart})
	return err
}

func (m *mover) runWithFaults(s Step) (out *said, err error) {
	if err = m.startFaults(); err == nil && m.job != nil {
		if m.pass == nil {
			m.pass = &oracle.Pass{}
		}
		if out, err = m.job.steer(m.world, s); err == nil && out.paused() {
			m.pass.Ended = time.Now() // The next run continues this pass.
		} else {
			m.pass = nil
		}
	} else if err == nil {
		out, err = m.runLocally(s)
	}
	m.endFaults()
	if m.LosesPower {
		m.losePower()
	}
	return out, errors.Join(err, m.writerErr)
}

// drain runs the job without faults until it has moved everything. The pass that does so must
// count exactly the objects that have left the source.
func (m *mover) drain() (found []oracle.Breach, err error) {
	m.options, m.faults = maps.Clone(m.wanted), nil
	// This run must keep the objects whose copies late writes will replace.
	if len(m.straggling) > 0 || m.acceptsLateWrites() {
		if found, err := m.run(Step{Do: Next}); len(found) > 0 || err != nil {
			return found, err
		}
	}
	if err := m.passTime(); err != nil {
		return nil, err
	}
	for run := range maxDrainRuns {
		before, err := m.src.all()
		if err != nil {
			return nil, err
		}
		out, err := m.runWithFaults(Step{Do: Next})
		if err != nil {
			return nil, err
		}
		if found, err = m.judge(true); err != nil || len(found) > 0 && found[0].Promise != oracle.Empties {
			return found, err
		}
		// A pass fails if a pattern protects an object that it has copied, or if it finds none of the
		// objects in its list, as it may after a restart.
		if out.exit != 0 && (out.exit != 3 || !m.options.has(Exclude) && !m.options.has(List) && !m.blocked) {
			what := fmt.Sprintf("a run without faults exited with code %d: %s%s", out.exit, tail(out.stdout), tail(out.stderr))
			if i := slices.IndexFunc(out.records, func(r oracle.Record) bool { return r.Outcome == "unmoved" }); i >= 0 {
				what = out.records[i].Reason + "; " + what
			}
			found = append(found, oracle.Breach{Promise: oracle.Ends, What: what})
		}
		if len(found) == 0 && run > 0 {
			return m.checkCount(out, before)
		}
		if len(found) == 0 {
			break
		}
	}
	return found, nil
}

// checkCount compares the count of a whole pass with the objects that the source has lost.
func (m *mover) checkCount(out *said, before oracle.Shelf) ([]oracle.Breach, error) {
	var status struct{ Objects struct{ Moved int } }
	after, err := m.src.all()
	if err := errors.Join(err, json.Unmarshal([]byte(out.stdout), &status)); err != nil {
		return nil, err
	}
	if gone := len(before.Objects) - len(after.Objects); gone != status.Objects.Moved {
		what := fmt.Sprintf("%d objects have left the source, and the pass counts %d as moved", gone, status.Objects.Moved)
		return []oracle.Breach{{Promise: oracle.AddsUp, What: what}}, nil
	}
	return nil, nil
}

// dryRun checks that a dry run changes neither store.
func (m *mover) dryRun() (found []oracle.Breach, err error) {
	contents := func() (all [2]map[string]oracle.Object, err error) {
		src, errSrc := m.src.all()
		dst, errDst := m.dst.all()
		return [2]map[string]oracle.Object{src.Objects, dst.Objects}, errors.Join(errSrc, errDst)
	}
	before, errBefore := contents()
	out, errRun := m.runLocally(Step{Do: Next}, "--dry-run")
	after, errAfter := contents()
	if err := errors.Join(errBefore, errRun, errAfter); err != nil {
		return nil, err
	}
	same := func(a, b oracle.Object) bool { return bytes.Equal(a.Data, b.Data) }
	// A list fails if none of its keys exists.
	findsNone := m.options.has(List) && !slices.ContainsFunc(m.options[List], func(key string) bool {
		_, exists := before[0][key]
		return exists
	})
	if out.exit != 0 && (out.exit != 3 || !findsNone) ||
		!maps.EqualFunc(before[0], after[0], same) || !maps.EqualFunc(before[1], after[1], same) {
		what := fmt.Sprintf("it changed a store, or failed (exit code %d): %s", out.exit, tail(out.stderr))
		found = append(found, oracle.Breach{Promise: oracle.Predicts, What: what})
	}
	return found, nil
}

// judge has the oracle check both stores.
func (m *mover) judge(drained bool) (_ []oracle.Breach, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &oracle.MoveState{Job: oracle.Job{Filter: m.filter()}, Others: m.others, Drained: drained}
	if list := m.options[List]; len(list) > 0 {
		s.Chosen = func(key string) bool { return slices.Contains(list, key) }
	}
	if m.options.has(Backup) {
		s.Aside = &oracle.Aside{Folder: backupDir}
	} else if !m.options.has(MoveOverwrite) {
		s.Aside = &oracle.Aside{Folder: replacedDir}
	}
	if s.SourceAfter, err = m.src.all(); err != nil {
		return nil, err
	}
	s.Blocked = restoreNames(s.SourceAfter.Objects)
	m.blocked = len(s.Blocked) > 0
	if s.After, err = m.dst.all(); err != nil {
		return nil, err
	}
	for key, data := range m.taken {
		if _, exists := s.After.Objects[key]; !exists {
			s.After.Objects[key] = oracle.Object{Data: data}
		}
		s.Aside = nil // A copy that was taken has no backup.
	}
	return slices.Concat(m.found, m.oracle.Judge(s)), nil
}

// restoreNames gives their keys back to the files that a job has set aside in order to delete them,
// unless a writer has used the key again. It returns those keys, which have to wait for a minute.
func restoreNames(objects map[string]oracle.Object) (blocked map[string]bool) {
	blocked = map[string]bool{}
	for name, o := range objects {
		if key := strings.Replace(name, ".brigade-moving-", "", 1); key != name {
			delete(objects, name)
			if _, taken := objects[key]; taken {
				blocked[key] = true
			} else {
				objects[key] = o
			}
		}
	}
	return blocked
}

// moveKeys returns the job keys that make the job move.
func (w *world) moveKeys() map[Option]any {
	keys := map[Option]any{"move.enabled": true, MoveMinAge: "0s"}
	if w.options.has(Include) || w.options.has(Exclude) {
		keys["filter.patterns"] = "brigade" // The oracle does not model other tools' patterns.
	}
	for _, option := range []Option{MoveMinAge, MoveCompare, MoveEmptyDirs, MoveHandoff} {
		if w.options.has(option) {
			keys[option] = w.options.get(option)
		}
	}
	if w.From == "s3 encrypted" {
		keys["move.accept_loss"] = "encryption"
	}
	keys[MoveOverwrite], keys[MovePruneDirs] = w.options.has(MoveOverwrite), w.options.has(MovePruneDirs)
	return keys
}

// start starts brigade move.
func (m *mover) start(ctx context.Context, s Step, flags ...string) (*driver.Captured, error) {
	args, err := m.arguments(s, "job")
	if err != nil {
		return nil, err
	}
	args[0] = "move"
	for key, value := range m.moveKeys() {
		args = append(args, fmt.Sprintf("--set=%s=%v", key, value))
	}
	program := driver.Program{Path: m.binary, Env: driver.Credentials(accessKey, secretKey, "SRC", "DST")}
	run, err := driver.Capture(program.Command(ctx, append(args, flags...)...))
	m.process.Store(run)
	return run, err
}

// kill kills the local command, if one is running.
func (m *mover) kill() {
	if run := m.process.Swap(nil); run != nil {
		run.Kill()
	}
}

// runLocally runs brigade move until it exits or the step kills it.
func (m *mover) runLocally(s Step, flags ...string) (*said, error) {
	ctx, cancel := context.WithTimeout(context.Background(), longest)
	defer cancel()
	var requests atomic.Int64
	m.watch(func() {
		if requests.Add(1) == int64(s.Kill) {
			m.kill()
		}
	})
	m.mu.Lock()
	m.killAt = s.Key
	m.mu.Unlock()
	run, err := m.start(ctx, s, flags...)
	if err != nil {
		return nil, err
	}
	// Between disks there are no requests to count, and a disk does not announce its deletions.
	d, fromDisk := m.src.(*disk)
	for began := time.Now(); fromDisk && (s.Key != "" || s.Kill > 0 && m.To == "disk") && run.Running(); time.Sleep(time.Millisecond) {
		_, err := os.Lstat(d.path(s.Key))
		if err != nil || s.Kill > 0 && time.Since(began) > time.Duration(s.Kill)*4*time.Millisecond {
			m.kill()
		}
	}
	r := run.Result()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("the program did not exit within %v: %s", longest, r.Stderr)
	}
	return &said{exit: r.Code, killed: m.process.Swap(nil) == nil && r.Code < 0, stdout: r.Stdout, stderr: r.Stderr}, nil
}

// follow waits until a watching job has emptied the source. It first starts the job if necessary.
func (m *mover) follow(s Step) (found []oracle.Breach, err error) {
	if s.Kill > 0 {
		m.kill()
	}
	if err := m.startWatching(); err != nil {
		return nil, err
	}
	defer m.endFaults()
	var reported time.Time
	suspicions := 0
	for began := time.Now(); time.Since(began) < longest; time.Sleep(50*time.Millisecond + time.Since(began)/20) {
		if m.From != "disk" && time.Since(reported) > 3*time.Second { // A fault may have written a key again.
			reported = time.Now()
			if _, err := m.job.client.SubmitChanges(context.Background(), m.job.id, m.history.Keys()); err != nil {
				return nil, fmt.Errorf("report changes: %w", err)
			}
		}
		if run := m.process.Load(); run != nil && !run.Running() {
			return []oracle.Breach{{Promise: oracle.Ends, What: "the watching job exited: " + tail(run.Result().Stderr)}}, nil
		}
		// The job changes a disk while it is read, so a read may fail or miss a file. A real loss lasts.
		found, err = m.judge(true)
		if len(found) > 0 && found[0].Promise != oracle.Empties {
			suspicions++
		}
		if err == nil && len(found) == 0 || suspicions == 3 {
			break
		}
	}
	return found, err
}

func (m *mover) startWatching() (err error) {
	first := m.options == nil
	m.options = maps.Clone(m.wanted)
	switch {
	case m.job != nil && first:
		err = m.job.add(context.Background(), m.world)
	case m.job == nil && m.process.Load() == nil:
		_, err = m.start(context.Background(), Step{}, "--watch")
	}
	return err
}
