package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/logging"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/scheduler/worker"
)

// workerLoop runs this node's worker whenever the node should accept tasks. A worker cannot be
// restarted, so the loop creates a new one each time.
type workerLoop struct {
	node    *node
	leaving context.Context // ends when stop is called
	leave   context.CancelFunc
	ended   chan struct{} // closed when run has returned
	working chan struct{} // semaphore of capacity 1, held while a worker runs

	paused flag
}

func newWorkerLoop(n *node) *workerLoop {
	l := &workerLoop{node: n, ended: make(chan struct{}), working: make(chan struct{}, 1)}
	l.leaving, l.leave = context.WithCancel(context.Background())
	return l
}

// run runs workers until ctx ends or stop is called.
func (l *workerLoop) run(ctx context.Context) error {
	defer close(l.ended)
	if err := l.prepare(ctx); err != nil && ctx.Err() == nil && l.leaving.Err() == nil {
		return err
	}
	l.node.checkDisk()
	for l.await(ctx, false) {
		l.announce(false)
		if err := l.runWorker(ctx); err != nil {
			return err
		}
	}
	return nil
}

// prepare runs before the first task. A standalone node sweeps its spool now, while nothing writes
// to it. After that, every node periodically sweeps the segments that are old enough.
func (l *workerLoop) prepare(ctx context.Context) error {
	n := l.node
	if n.cluster != nil {
		return nil
	}
	if err := n.replica.Leader.Ready(ctx); err != nil {
		return err
	}
	keyFile, _ := nodekeys.OwnKeyFiles(n.dir.Path)
	n.jobs.LogLostKeys(keyFile)
	return job.SweepSpool(ctx, n.machine, n.replica.Local, n.logger)
}

// runWorker runs one worker until the node drains, runs out of disk space or stops, and then lets
// it release its tasks.
func (l *workerLoop) runWorker(ctx context.Context) error {
	l.working <- struct{}{}
	defer func() { <-l.working }()
	n := l.node
	var leader protocol.Syncer = n.replica.Leader
	if n.cluster != nil {
		leader = n.cluster
	}
	stores := n.jobs.Stores()
	w := worker.New(worker.Config{
		Node: n.dir.NodeID, Runner: n.engine, Leader: leader, Open: stores.Open, Renew: n.jobs.Renew, Spool: n.replica.Spool,
		Slots: job.NodeSlots(), Unable: n.blame, Logger: logging.Worker.Logger(n.logger), Name: n.cfg.Name, Labels: n.cfg.Labels,
		ListBuckets: stores.ListBuckets, SetUpBucket: stores.SetUpBucket, Watch: stores.Watch, TimeScale: n.process.TimeScale,
		Ledger: stores.Ledger, ListingNode: n.jobs.ListingNode, Temporary: n.cfg.Temporary, Memory: n.engine.Memory.Total,
	})
	workerCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watcher sync.WaitGroup
	watcher.Go(func() {
		if l.await(workerCtx, true) && l.isDraining() {
			n.logger.Info("node is draining: releasing tasks")
			l.announce(true)
		}
		drainCtx, done := context.WithTimeout(workerCtx, n.drainTimeout())
		defer done()
		w.Stop(drainCtx)
	})
	err := w.Run(ctx)
	cancel()
	watcher.Wait()
	return err
}

// announce gossips whether this node is draining. A failure is only logged, because the replicated
// state also has this information.
func (l *workerLoop) announce(draining bool) {
	if l.node.cluster == nil {
		return
	}
	if err := l.node.replica.Raft.SetDraining(draining); err != nil {
		l.node.logger.Warn("cannot announce this node's drain status", "error", err)
	}
}

// isDraining reports whether the replicated state marks this node as draining.
func (l *workerLoop) isDraining() (yes bool) {
	l.node.machine.Read(func(s *fsm.State) { yes = s.Draining(l.node.dir.NodeID) })
	return yes
}

// await waits until the node should be idle (it is paused, draining or low on disk space) or, if
// idle is false, until it should work. It returns false if ctx ends or the node stops first.
func (l *workerLoop) await(ctx context.Context, idle bool) bool {
	for {
		changed, diskChanged, pauseChanged := l.node.machine.Changed(), l.node.diskLow.changed(), l.paused.changed()
		if l.leaving.Err() != nil || ctx.Err() != nil {
			return false
		}
		if (l.paused.get() || l.isDraining() || l.node.diskLow.get()) == idle {
			return true
		}
		select {
		case <-changed:
		case <-diskChanged:
		case <-pauseChanged:
		case <-l.leaving.Done():
		case <-ctx.Done():
		}
	}
}

// pause makes the worker release its tasks and accept no new ones until resume is called. It
// returns when the worker has exited or ctx ends.
func (l *workerLoop) pause(ctx context.Context) {
	l.paused.set(true)
	select {
	case l.working <- struct{}{}:
		<-l.working
	case <-ctx.Done():
	}
}

// resume undoes pause.
func (l *workerLoop) resume() { l.paused.set(false) }

// stop makes the worker release its tasks and ends the loop. It returns when that is done or ctx
// ends.
func (l *workerLoop) stop(ctx context.Context) {
	l.leave()
	select {
	case <-l.ended:
	case <-ctx.Done():
	}
}

// flag is a boolean whose changes can be awaited. The zero value is false.
type flag struct {
	mu    sync.Mutex
	value bool
	next  chan struct{} // closed by the next change; nil if there are no waiters
}

func (f *flag) get() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.value
}

// changed returns a channel that the next change closes.
func (f *flag) changed() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.next == nil {
		f.next = make(chan struct{})
	}
	return f.next
}

// set stores the value and reports whether it changed.
func (f *flag) set(value bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.value == value {
		return false
	}
	f.value = value
	if f.next != nil {
		close(f.next)
		f.next = nil
	}
	return true
}

const diskCheckEvery = time.Second

// watchDisk checks the free disk space periodically until ctx ends.
func (n *node) watchDisk(ctx context.Context) {
	for range tick.Every(ctx, diskCheckEvery) {
		n.checkDisk()
	}
}

// checkDisk updates the node's low-disk flag. When the flag is set, the node immediately starts to
// release its tasks and to give up leadership.
func (n *node) checkDisk() {
	low, err := n.replica.Local.Low()
	if err != nil {
		n.logger.Warn("cannot determine free disk space", "error", err)
		return
	}
	if !n.diskLow.set(low) {
		return
	}
	if low {
		n.logger.Warn("the data directory's disk is nearly full; this node is releasing its tasks and giving up any leadership "+
			"until you free space there", "data", n.dir.Path, "reserve_bytes", n.replica.Local.Reserve)
	} else {
		n.logger.Info("the data directory's disk has enough free space again", "data", n.dir.Path)
	}
	if n.cluster == nil {
		return
	}
	if err := n.replica.Raft.SetDiskLow(low); err != nil {
		n.logger.Warn("cannot announce this node's disk status", "error", err)
	}
}

// blame determines whether a task's error is the fault of the task, the node or the job. A full
// spool is never the task's fault. If this node's disk is full, the node stops working. If all
// other nodes are full, no second copy can be stored and the job cannot continue.
func (n *node) blame(err error) worker.Blame {
	if errors.Is(err, spool.ErrNotStored) {
		return worker.BlameJob
	}
	if !errors.Is(err, spool.ErrFull) {
		return worker.BlameTask
	}
	n.checkDisk()
	if n.diskLow.get() {
		return worker.BlameNode
	}
	return worker.BlameJob
}
