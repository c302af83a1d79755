package localrun

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/destinations"
	"github.com/bucketbrigade/brigade/internal/job/ledger"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/moved"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
)

// A run exchanges entries with the record of its state directory whenever it opens its stores, before each
// task starts, every syncEvery in between, and when it ends. See package destinations.

const syncEvery = time.Second

func (p jobPaths) stateDir() string { return filepath.Dir(filepath.Dir(p.dir)) }

// openRecord returns the record of the state directory that has the given job.
func openRecord(env *job.Env, p jobPaths) *destinations.Record {
	silent := *env
	silent.Warnings = io.Discard
	peek := func(id string) (*fsm.Machine, *spool.Local, error) {
		s, err := Peek(&silent, p.stateDir(), id)
		switch {
		case errors.Is(err, job.ErrNoState):
			return nil, nil, nil
		case err != nil:
			return nil, nil, err
		}
		return s.Machine, s.Spool, nil
	}
	return &destinations.Record{StateDir: p.stateDir(), Peek: peek, Warnf: env.Warnf}
}

// share exchanges entries with the record, and fails if the job is a move that another one opposes. Each
// move publishes its entry before it reads the others, so at least one of two sees the other. ends, which
// may be nil, holds the locations of j.
func (rn *Runner) share(ctx context.Context, j *fsm.Job, ends *fsm.Ends) error {
	if ends != nil {
		scope := ends.Destination
		if j.Parent != "" { // One scope serves all buckets.
			scope.Path = scope.Path[:bytes.LastIndexByte(bytes.TrimSuffix(scope.Path, []byte("/")), '/')+1]
		}
		rn.engine.record.Include(scope)
	}
	records, err := rn.engine.record.Sync(ctx)
	if err != nil || ends == nil || !j.Limits.Move {
		return err
	}
	others := map[string][]*fsm.Ends{}
	for _, d := range records {
		for _, w := range d.Writers {
			if root, _, _ := strings.Cut(w.Job, fsm.ChildSeparator); w.Moving && root != rn.want.ID {
				others[root] = append(others[root], &fsm.Ends{Source: w.Source, Destination: d.At})
			}
		}
	}
	if moved.Opposite(ends, others) == "" { // Testing a lock disturbs a job that is starting.
		return nil
	}
	maps.DeleteFunc(others, func(id string, _ []*fsm.Ends) bool { return !isLocked(filepath.Join(filepath.Dir(rn.paths.dir), id)) })
	if id := moved.Opposite(ends, others); id != "" {
		return fmt.Errorf("job %s is moving objects in the opposite direction, so both could delete the same data; stop it first", id)
	}
	return nil
}

// loadRecords gives the job's state the entries that protect its destination, including those of former
// addresses and paths, and returns them. It sets the fields of ends that depend on those entries.
func (rn *Runner) loadRecords(ctx context.Context, j *fsm.Job, ends *fsm.Ends) (*destinations.View, error) {
	view := &destinations.View{Spool: rn.engine.spool}
	load := func(carry func(*fsm.Carrier)) error {
		if err := rn.engine.record.Carry(ctx, carry); err != nil {
			return err
		}
		err := rn.share(ctx, j, ends)
		rn.engine.machine.Read(func(s *fsm.State) { view.Records = s.Destinations() })
		return err
	}
	if err := load(func(c *fsm.Carrier) { c.Follow(j.Addresses(ends)...) }); err != nil {
		return nil, err
	}
	ends.RetiredInode = rn.env.FindRetired(ctx, fsm.RetiredInodes(view.Records, &ends.Destination), &ends.Source)
	job.FindSourceAliases(ctx, fsm.SwitchedSources(view.Records, &ends.Destination), ends)
	rn.env.FindMoves(ctx, rn.engine.record.Records(), j, ends) // The state lacks the entries of other paths.
	was := cmp.Or(rn.engine.job(j.ID), j).Ends
	leadsElsewhere := was != nil && !was.Destination.Is(&ends.Destination)
	if len(ends.Moved)+len(ends.SourceMoved) == 0 && !leadsElsewhere {
		return view, nil
	}
	return view, load(func(c *fsm.Carrier) { c.FollowDirectories(was, ends) })
}

// followDirectories is like loadRecords for a run that does not change the record. It returns the records with
// the moved objects at the present paths of their directories. j.Ends must be those of the job's last pass.
func (rn *Runner) followDirectories(
	ctx context.Context, j *fsm.Job, ends *fsm.Ends, records []*fsm.Destination,
) []*fsm.Destination {
	rn.env.FindMoves(ctx, records, j, ends)
	carrier := fsm.Carrier{Records: records, Index: 1, Complete: func(w fsm.Writer) fsm.Writer { return w }}
	carrier.FollowDirectories(j.Ends, ends)
	return carrier.Records
}

// isLocked reports whether a process is using the state of a job.
func isLocked(dir string) bool {
	f, err := os.Open(filepath.Join(dir, job.LockName))
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(fsutil.LockFile(f), fsutil.ErrLockHeld)
}

// keepSharing exchanges entries until ctx is done, so that long tasks learn of a cutover.
func (e *engine) keepSharing(ctx context.Context) {
	for range tick.Every(ctx, syncEvery) {
		if _, err := e.record.Sync(ctx); ctx.Err() == nil {
			e.fail(err)
		}
	}
}

// sharingLeader is the leader as the worker sees it. It lets a task start only after the record has the
// job's entries, and the job has the restrictions in the record.
type sharingLeader struct {
	*scheduler.Leader
	rn *Runner
}

// Sync implements protocol.Leader.
func (l sharingLeader) Sync(ctx context.Context, req protocol.SyncRequest) (protocol.SyncResponse, error) {
	resp, err := l.Leader.Sync(ctx, req)
	e, shared := l.rn.engine, map[string]bool{}
	for i := range resp.Assignments {
		j := e.job(cmp.Or(resp.Assignments[i].Job.Owner, resp.Assignments[i].Job.ID))
		if j == nil || shared[j.ID] {
			continue
		}
		shared[j.ID] = true
		// The assignments count as delivered, even if the worker's call has timed out.
		if err := l.rn.share(l.rn.stop.Hard, j, j.Ends); err != nil {
			e.fail(err)
			resp.Assignments = nil
			break
		}
	}
	e.machine.Read(func(s *fsm.State) { // A new restriction has revoked the leases that it concerns.
		resp.Assignments = slices.DeleteFunc(resp.Assignments, func(a protocol.Assignment) bool {
			t := s.Task(a.Task.ID)
			return t == nil || t.Epoch != a.Task.Epoch
		})
	})
	return resp, err
}

// accountForMoves makes a job aware of the objects that have been moved to its destination.
func (rn *Runner) accountForMoves(
	ctx context.Context, j *fsm.Job, work *transfer.Job, ends *fsm.Ends, v *destinations.View, state *fsm.Machine,
) error {
	if !moved.Concerns(work) {
		return nil
	}
	var movers []moved.Mover
	state.Read(func(s *fsm.State) { movers = moved.Movers(v.Records, &ends.Destination, s.Complete) })
	rn.afterMove.Store(slices.ContainsFunc(movers, func(m moved.Mover) bool {
		return m.BringsTo(&ends.Destination) && m.Source.Overlaps(&ends.Source)
	}))
	a := moved.Accounting{Spool: v.Spool, Flags: job.LocalFlags(rn.opts.StateDir), Job: j}
	return a.Account(ctx, work, ends, movers)
}

// release ends the protection that cutovers give the locations that the job's next pass writes to.
func (rn *Runner) release(ctx context.Context) error {
	specs := []fsm.Spec{rn.want}
	if rn.want.Buckets.All {
		listing, err := rn.env.SelectBuckets(ctx, rn.sides, rn.want)
		if err != nil {
			return err
		}
		specs = nil
		for _, pair := range listing.Buckets {
			specs = append(specs, job.ChildSpec(rn.want, pair))
		}
	}
	records, err := rn.engine.record.Sync(ctx)
	if err != nil {
		return err
	}
	var commands []fsm.ReleaseDestination
	for _, spec := range specs {
		text, err := job.EncodeSpec(spec)
		if err != nil {
			return err
		}
		if ends := job.LocateStored(rn.env.Stores, &fsm.Job{ID: spec.ID, Spec: text}); ends != nil {
			commands = append(commands, migration.Releases(records, &spec, ends.Destination)...)
		}
	}
	return rn.engine.record.Release(ctx, commands...)
}

// recordPreview applies the record to the surveys of a job, and collects the cutovers that they meet. It is
// safe for concurrent use.
type recordPreview struct {
	rn *Runner

	mu    sync.Mutex
	state *fsm.Machine // nil until the first survey
	view  *destinations.View
	since int64 // the earliest cutover that protects a destination, even if the run releases it; 0 if none does
	open  bool  // a destination has keys that no cutover protects
}

// load reads the job's state and the record. The caller must hold mu.
func (p *recordPreview) load(ctx context.Context, addresses []fsm.Address) (err error) {
	rn := p.rn
	p.state, p.view = fsm.NewMachine(), &destinations.View{}
	if rn.pathsErr != nil {
		return nil
	}
	record := openRecord(rn.env, rn.paths)
	if state, _, _ := record.Peek(rn.want.ID); state != nil { // The caller reports an unreadable state.
		p.state = state
	}
	view, err := record.View(ctx, p.state, spool.View((&cluster.Dir{Path: rn.paths.dir}).Spool()), addresses...)
	p.view = cmp.Or(view, p.view)
	return err
}

// restrict implements plan.Survey.Restrict.
func (p *recordPreview) restrict(ctx context.Context, work *transfer.Job, spec fsm.Spec, ends *fsm.Ends) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	text, err := json.Marshal(spec)
	if p.state == nil {
		if err := p.load(ctx, (&fsm.Job{Spec: text}).Addresses(ends)); err != nil {
			p.rn.env.Warnf("the real run may differ: %v", err)
		}
	}
	if err != nil || work.Destination == nil {
		return err
	}
	j, view := fsm.Job{ID: spec.ID}, *p.view
	var doubts []fsm.BacklogEntry
	p.state.Read(func(s *fsm.State) {
		if stored := s.Job(spec.ID); stored != nil {
			j, doubts = *stored, stored.NextDoubts(slices.Collect(s.TasksOf(spec.ID)), text)
			j.Ledger = s.NextLedger(stored)
		}
	})
	if p.rn.opts.Final {
		work.LastPass, work.Pass = true, j.Pass+1
	}
	j.Type, j.Spec, j.ProtectSince = spec.Type, text, 0
	ends.RetiredInode = p.rn.env.FindRetired(ctx, fsm.RetiredInodes(view.Records, &ends.Destination), &ends.Source)
	job.FindSourceAliases(ctx, fsm.SwitchedSources(view.Records, &ends.Destination), ends)
	view.Records = p.rn.followDirectories(ctx, &j, ends, view.Records)
	next := fsm.Preview(view.Records, &j, ends)
	if since := next.Guard.ProtectedSince(); since != 0 {
		p.since = min(since, cmp.Or(p.since, since))
	}
	p.open = p.open || !next.Guard.ProtectsAll(spec.Filter.Prefixes()...)
	if p.rn.opts.Release {
		for _, release := range migration.Releases(view.Records, &spec, ends.Destination) {
			if view.Records, err = release.Apply(view.Records); err != nil {
				return err
			}
		}
		next, work.KeepNewer = fsm.Preview(view.Records, &j, ends), false
	}
	worker.ApplyGuard(work, next, view.Spool)
	work.Ledger = ledger.Open(view.Spool, &j)
	if len(next.Carried) > 0 {
		if err := worker.LoadBacklog(ctx, view.Spool, work, slices.Concat(doubts, next.Carried), func(error) {}); err != nil {
			return err
		}
	}
	return p.rn.accountForMoves(ctx, &j, work, ends, &view, p.state)
}

// Destinations is the record of a state directory, for `ctl destinations`.
type Destinations struct {
	record   *destinations.Record
	stateDir string // the value of --state-dir
}

// OpenDestinations returns the record of a state directory, or of the user's if stateDir is "".
func OpenDestinations(env *job.Env, stateDir string) (*Destinations, error) {
	paths, err := pathsOf(env, stateDir, "any")
	return &Destinations{openRecord(env, paths), stateDir}, err
}

// Destinations returns the records of all destinations.
func (d *Destinations) Destinations(ctx context.Context) (*client.DestinationList, error) {
	records, err := d.record.Read(ctx)
	list := jobstatus.Destinations(records, func(w fsm.Writer) fsm.Writer {
		w.Left = 0 // The record does not know whether a job will run again.
		return w
	})
	return list, err
}

// Release gives up what a destination's record protects.
func (d *Destinations) Release(ctx context.Context, id string, scope client.ReleaseScope) error {
	records, err := d.record.Read(ctx)
	if err != nil {
		return err
	}
	command, found := jobstatus.Release(records, id, scope)
	if !found {
		return fmt.Errorf("no local destination has the ID %q; %s lists them", id, job.LocalCommand("destinations", d.stateDir))
	}
	return d.record.Release(ctx, command)
}

// NoteAddress notes the present address of a remote, if the record protects anything.
func (d *Destinations) NoteAddress(ctx context.Context, address fsm.Address) error {
	if records, err := d.record.Read(ctx); len(records) == 0 || err != nil {
		return err
	}
	return d.record.Carry(ctx, func(c *fsm.Carrier) { c.Follow(address) })
}
