package localrun

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/destinations"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/logging"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/internal/replica"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
)

// engine is a single-node cluster inside this process, with replicated state, a leader and a
// worker.
type engine struct {
	log     *slog.Logger
	logFile io.Closer
	dir     *cluster.Dir
	node    *cluster.Node
	machine *fsm.Machine
	spool   *spool.Local
	leader  *scheduler.Leader
	worker  *worker.Worker
	copier  *transfer.Engine
	replica *replica.Replica
	stores  *job.Service
	record  *destinations.Member
	closed  bool

	// startWorker starts running tasks. Nothing is copied or deleted until it is called, so the job
	// can be edited before any task runs with the options of an earlier run. Further calls do nothing.
	startWorker func()

	cancel  context.CancelFunc
	running sync.WaitGroup
	failed  chan error // receives the first fatal error of the leader or worker
}

// startEngine opens and locks the job's state, and waits until this node is the leader. With
// Options.Restart, a state that cannot be opened is discarded.
func (rn *Runner) startEngine() error {
	ctx := rn.stop.Hard
	if err := openRecord(rn.env, rn.paths).Create(rn.stop.Soft); err != nil { // before the state can be discarded
		return exitcode.FatalError(explainFullDisk(err, rn.paths.dir))
	}
	err := rn.openEngine(ctx)
	switch {
	case err == nil || errors.Is(err, cluster.ErrLocked) || ctx.Err() != nil:
	case rn.opts.Restart:
		rn.env.Warnf("%s", evidenceDropped)
		err = forgetState(rn.paths)
		if err == nil {
			err = rn.openEngine(ctx)
		}
	case !isRecoverable(err):
		err = fmt.Errorf("%w; use --restart to discard the job's state and restart from scratch", err)
	}
	if err != nil {
		return exitcode.FatalError(explainFullDisk(err, rn.paths.dir))
	}
	rn.began = rn.engine.job(rn.want.ID) != nil
	return nil
}

// isRecoverable reports whether the user can fix an error from opening the state without discarding
// the state.
func isRecoverable(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, fs.ErrPermission) || errors.Is(err, cluster.ErrNewerVersion) || errors.Is(err, fsm.ErrNewerLevel)
}

// forgetState removes a job's state and key file without reading them.
func forgetState(paths jobPaths) error {
	err := cluster.Discard(paths.dir)
	if err == nil {
		if err = os.Remove(paths.key); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	if err != nil {
		return fmt.Errorf("discard the job's state: %w", err)
	}
	return nil
}

// coresPerScan is about the number of cores that a scan of two local disks keeps busy.
const coresPerScan = 2

// openEngine starts the replica, runs its leader until the engine is closed, and prepares the worker.
func (rn *Runner) openEngine(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Dir(rn.paths.dir), 0o700); err != nil {
		return fmt.Errorf("create state directory: %w", err)
	}
	leader := scheduler.LeaderConfig{ArchivedEvery: rn.opts.ArchivedEvery, RetryAfter: rn.opts.RetryAfter, Hold: rn.gate.holds}
	leader.Clock = zonedClock{zone: rn.opts.Zone}
	leader.AbortUploads = func(context.Context, *fsm.Job) error {
		rn.cleanUp()
		return nil
	}
	e, err := openState(ctx, rn.env, rn.paths, leader)
	if err != nil {
		return err
	}
	slots := job.NodeSlots()
	if rn.job.Type == fsm.TypeList { // List tasks have only one request in flight and need no buffers.
		slots = min(max(rn.opts.Limits.Concurrency, slots), 2*slots)
	}
	e.copier = machine.NewEngine(e.dir.NodeID, e.spool, logging.Job.Logger(e.log), rn.opts.Limits)
	e.copier.SetJournalDir(e.dir.Journal())
	e.copier.OnSettled = rn.warnOfSettled(e.withBuckets(rn.opts.OnSettled))
	e.copier.Active = &transfer.ActiveObjects{}
	e.copier.Tuning.FirstCuts = 1 // there are no other nodes to keep busy
	e.copier.Tuning.LocalScans = max(runtime.GOMAXPROCS(0)/coresPerScan, 1)
	e.stores = &job.Service{Env: rn.env, Host: rn, Spool: e.spool, Concurrency: rn.opts.Limits.Connections()}
	e.record = &destinations.Member{Record: openRecord(rn.env, rn.paths), Machine: e.machine, Spool: e.spool, Propose: e.propose}
	e.worker = worker.New(worker.Config{
		Node: e.dir.NodeID, Runner: e.copier, Leader: sharingLeader{e.leader, rn}, Spool: e.spool, Slots: slots,
		Logger: logging.Worker.Logger(e.log), Open: e.stores.Open, ListBuckets: rn.listBuckets, SetUpBucket: rn.setUpBucket, Watch: rn.subscribe,
		Ledger: rn.openLedger, Unable: e.blame,
	})
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	working, cancelWorker := context.WithCancel(life)
	e.cancel = func() {
		cancelWorker() // first, or the worker might warn that it has lost its leader
		cancel()
	}
	e.startWorker = sync.OnceFunc(func() {
		e.running.Go(func() { e.fail(e.worker.Run(working)) })
		e.running.Go(func() { e.keepSharing(working) })
	})
	e.running.Go(func() { e.fail(e.leader.Run(life)) })
	err = e.leader.Ready(ctx)
	if err == nil {
		err = job.SweepSpool(ctx, e.machine, e.spool, e.log)
	}
	if err != nil {
		return errors.Join(err, e.close())
	}
	if err := e.node.Compact(ctx, e.dir); err != nil { // The log still has the whole state.
		e.log.Debug("no snapshot taken", "error", err)
	}
	rn.engine = e
	return nil
}

// openState locks a state directory and starts its replica, without running the leader.
func openState(ctx context.Context, env *job.Env, paths jobPaths, leader scheduler.LeaderConfig) (*engine, error) {
	dir, err := cluster.OpenDir(paths.dir)
	if err != nil {
		return nil, err
	}
	e := &engine{dir: dir, machine: fsm.NewMachine(), failed: make(chan error, 1)}
	if e.log, e.logFile, err = openLog(env, dir.Path); err != nil {
		return nil, errors.Join(err, e.close())
	}
	r, err := replica.Start(ctx, replica.Config{
		Dir: dir, Machine: e.machine, Logger: e.log, OnStuck: e.fail, Leader: leader,
		WrapError: func(err error) error { return fmt.Errorf("start the embedded cluster: %w", err) },
	})
	if err != nil {
		return nil, errors.Join(err, e.close())
	}
	e.node, e.spool, e.leader, e.replica = r.Raft, r.Local, r.Leader, r
	e.spool.Reserve = spool.CommandReserve
	return e, nil
}

// blame ends the run if the disk of its state is full, because no other attempt or task could succeed. The
// next run resumes the pass.
func (e *engine) blame(err error) worker.Blame {
	if !errors.Is(err, spool.ErrFull) {
		return worker.BlameTask
	}
	e.fail(err)
	return worker.BlameNode
}

// explainFullDisk adds the remedy to an error from writing the state in dir, if its disk is full.
func explainFullDisk(err error, dir string) error {
	if full, ok := errors.AsType[*spool.FullError](err); ok {
		return fmt.Errorf("%w, and run the same command again", full)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	return fmt.Errorf("%w; free %d MiB on the disk that holds %s, and run the same command again", err, spool.CommandReserve>>20, dir)
}

// fail records the first error that stopped the leader or the worker.
func (e *engine) fail(err error) {
	if err == nil {
		return
	}
	select {
	case e.failed <- err:
	default:
	}
}

// drain stops the worker gracefully, giving tasks up to job.StopTimeout to finish their in-flight
// objects.
func (e *engine) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, job.StopTimeout)
	defer cancel()
	e.worker.Stop(ctx)
}

// close stops the engine, waits for its goroutines and unlocks the state directory.
func (e *engine) close() error {
	return errors.Join(e.stop(), e.dir.Close())
}

// stop stops the engine but leaves the state directory locked.
func (e *engine) stop() error {
	e.closed = true
	if e.cancel != nil {
		e.cancel()
	}
	e.running.Wait()
	var errs []error
	if e.node != nil {
		ctx, cancel := context.WithTimeout(context.Background(), job.StopTimeout)
		defer cancel()
		errs = append(errs, e.node.Shutdown(ctx))
	}
	if e.logFile != nil {
		errs = append(errs, e.logFile.Close())
	}
	return errors.Join(errs...)
}

// end closes the engine, and removes the state unless keep is set.
func (e *engine) end(paths jobPaths, keep bool) error {
	if keep {
		return e.close()
	}
	return e.discard(paths)
}

// discard stops the engine and removes the state. It holds the lock until all other files are gone.
func (e *engine) discard(paths jobPaths) error {
	err := e.stop()
	entries, readErr := os.ReadDir(paths.dir)
	err = errors.Join(err, readErr)
	for _, entry := range entries {
		if entry.Name() != job.LockName {
			err = errors.Join(err, fsutil.RemoveAll(filepath.Join(paths.dir, entry.Name())))
		}
	}
	if removeErr := os.Remove(paths.key); !errors.Is(removeErr, fs.ErrNotExist) {
		err = errors.Join(err, removeErr)
	}
	if err = errors.Join(err, e.dir.Close(), fsutil.RemoveAll(paths.dir)); err != nil {
		return fmt.Errorf("remove state: %w", err)
	}
	return nil
}

// job returns the stored job with the given ID, or nil if there is none.
func (e *engine) job(id string) (job *fsm.Job) {
	e.machine.Read(func(s *fsm.State) { job = s.Job(id) })
	return job
}

// progress returns a job's current progress.
func (e *engine) progress(id string) Progress {
	st, _ := e.leader.Status(id)
	p := Progress{Status: st, Sent: e.copier.Meter.BytesWritten.Load(), Largest: e.copier.Active.Largest(MaxLargest)}
	if st.Job != nil && st.Job.IsParent() {
		e.addBuckets(&p)
	}
	return p
}

// propose commits a command. It returns an error if the commit fails or the state machine rejects
// the command.
func (e *engine) propose(ctx context.Context, cmd fsm.Command) error {
	result, err := e.leader.Propose(ctx, cmd)
	if err != nil {
		return fmt.Errorf("commit %T: %w", cmd, err)
	}
	if result.Err != nil {
		return fmt.Errorf("commit %T: %w", cmd, result.Err)
	}
	return nil
}

// openLog returns a logger that writes to a file in a job's state directory, and also to env.Log if
// that is set. The file has the level in BRIGADE_LOG, or info.
func openLog(env *job.Env, dir string) (*slog.Logger, io.Closer, error) {
	var level slog.Level
	_ = level.UnmarshalText([]byte(env.Getenv("BRIGADE_LOG"))) // the commands that log report an invalid level
	f := &logFile{name: filepath.Join(dir, "brigade.log"), limit: maxLog}
	if err := f.open(); err != nil {
		return nil, nil, err
	}
	var h slog.Handler = slog.NewTextHandler(f, &slog.HandlerOptions{Level: level})
	if env.Log != nil {
		h = slog.NewMultiHandler(h, logging.JobsOnly(env.Log.Handler()))
	}
	return slog.New(h), f, nil
}
