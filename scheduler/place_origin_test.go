package scheduler

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// host is a real worker whose tasks never finish, on a machine with the given directories.
type host struct {
	id     string
	labels placement.Labels
	paths  place.Paths
	lacks  bool          // the source does not exist
	delay  time.Duration // of the pre-flight

	temporary bool
	store     string // hosts with the same value see the same files in a comparison
	fail      error  // if not nil, the result of every task

	opened, running atomic.Int64
	confirming      atomic.Bool // the latest task has ConfirmsDirs
	splitRequests   atomic.Int64
	stop            func()
}

type missingSource struct{ error }

func (missingSource) Side() string { return "source" }

func (h *host) start(r *rig) *host {
	open := func(_ context.Context, job *fsm.Job) (*transfer.Job, protocol.Preflight, error) {
		h.opened.Add(1)
		time.Sleep(h.delay)
		if h.lacks {
			return nil, protocol.Preflight{}, missingSource{errors.New("source directory does not exist: /data")}
		}
		return &transfer.Job{ID: job.ID}, protocol.Preflight{Source: h.paths[0], Destination: h.paths[1], List: h.paths[2]}, nil
	}
	run := runnerFunc(func(ctx context.Context, _ *transfer.Job, task transfer.Task, lease transfer.Lease, _ transfer.Committer) error {
		h.confirming.Store(task.ConfirmsDirs)
		h.running.Add(1)
		defer h.running.Add(-1)
		if h.fail != nil {
			return h.fail
		}
		if task.Kind == transfer.Scan {
			go h.countSplitRequests(ctx, lease.(transfer.SplitLease))
		}
		select {
		case <-ctx.Done():
		case <-lease.Stopping():
		}
		return transfer.ErrStopped
	})
	w := worker.New(worker.Config{
		Node: h.id, Name: "name-" + h.id, Labels: h.labels, Runner: run, Leader: r.leader, Open: open, Slots: 1, Temporary: h.temporary,
		Clock: bubbleClock{}, Spool: r.spool, Logger: slog.New(slog.DiscardHandler),
	})
	done := make(chan error, 1)
	go func() { done <- w.Run(context.Background()) }()
	after(10 * time.Millisecond)
	h.stop = func() {
		w.Stop(context.Background())
		if err := <-done; err != nil {
			r.t.Errorf("worker %s exited with %v, want nil", h.id, err)
		}
		h.stop = func() {}
	}
	return h
}

func (h *host) countSplitRequests(ctx context.Context, lease transfer.SplitLease) {
	for requests := lease.SplitRequests(); ctx.Err() == nil; {
		select {
		case <-requests:
			h.splitRequests.Add(1)
		case <-ctx.Done():
		}
	}
}

// fleet is a cluster of hosts with one job, a.
type fleet struct {
	*rig
	hosts []*host
	edits int

	stores      sync.Map // host.store by node ID
	comparisons atomic.Int64
	probes      atomic.Int64
	dirTimes    atomic.Bool  // see place.Findings
	slowness    atomic.Int64 // the duration of a comparison
	lowOnDisk   atomic.Value // the result of LeaderConfig.LowOnDisk
}

func withFleet(t *testing.T, level int, test func(f *fleet)) {
	t.Helper()
	f := &fleet{}
	bubble(t, func(_ *testing.T, r *rig) {
		r.must(fsm.RaiseLevel{Level: level})
		f.rig = r
		defer func() {
			for _, h := range f.hosts {
				h.stop()
			}
		}()
		test(f)
	}, func(cfg *LeaderConfig) {
		cfg.Node, cfg.Compare = "leader", f.compare
		cfg.LowOnDisk = func() []string {
			nodes, _ := f.lowOnDisk.Load().([]string)
			return nodes
		}
	})
}

func (f *fleet) add(h *host) *host {
	f.stores.Store(h.id, h.store)
	f.hosts = append(f.hosts, h.start(f.rig))
	return h
}

func (f *fleet) originOn(h *host) *fsm.Origin {
	origin, err := place.NewOrigin(h.id, h.paths[0], h.paths[1], h.paths[2])
	if err != nil {
		f.t.Fatal(err)
	}
	return origin
}

func (f *fleet) submitWith(origin *fsm.Origin, p fsm.Placement) {
	f.must(fsm.SubmitJob{
		ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`), Origin: origin, Limits: fsm.JobLimits{Placement: p},
	})
}

func (f *fleet) place(origin *fsm.Origin, p fsm.Placement) {
	f.edits++
	base := f.job("a").SpecHash()
	f.must(fsm.EditJob{
		Job: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Base: base[:], Spec: fmt.Appendf(nil, `{"version":1,"priority":%d}`, f.edits),
		Scope: fsm.EditLive, Origin: origin, Limits: fsm.JobLimits{Placement: p},
	})
}

func (f *fleet) redo() {
	f.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a"), Class: fsm.OperatorClass})
	f.must(fsm.RedoJob{Job: "a", Nonce: nonceOf("a")})
}

// expect waits for longer than any timeout of the leader, then checks which nodes may have tasks. If
// there are none, the job must wait with a reason that contains the given text.
func (f *fleet) expect(ready, reason string) {
	f.t.Helper()
	after(3 * stuckGracePeriod)
	st, _ := f.leader.Status("a")
	var got []string
	for _, n := range st.Nodes {
		if n.Ready {
			got = append(got, n.Node)
		}
	}
	if strings.Join(got, " ") != ready || !strings.Contains(st.Waits, reason) || (st.Waits == "") != (ready != "") {
		f.t.Errorf("job is %s (%s), ready on %q and waits with %q; want it ready on %q, waiting with %q",
			st.Job.State, st.Job.Reason, got, st.Waits, ready, reason)
	}
	running := int64(0)
	for _, h := range f.hosts {
		running += h.running.Load()
		if h.running.Load() > 0 && !slices.Contains(got, h.id) {
			f.t.Errorf("%s runs a task, but only %q are ready", h.id, got)
		}
	}
	if (running > 0) != (ready != "") {
		f.t.Errorf("%d tasks are running while %q are ready", running, got)
	}
}

// onDisk returns a directory on a machine's own disk. All machines are clones: only the boot differs.
func onDisk(boot string) *mount.Identity {
	return &mount.Identity{Type: "ext4", Machine: "image", MountRoot: "/", MountPoint: "/", MountInode: 2, Inode: 7, Volume: boot, Path: "data"}
}

func altered(id *mount.Identity, change func(*mount.Identity)) *mount.Identity {
	change(id)
	return id
}

func TestJobWaitsForItsSubmitter(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		f.add(&host{id: "clone", paths: place.Paths{onDisk("b")}})
		f.add(&host{id: "lacking", lacks: true})
		own := f.add(&host{id: "own", paths: place.Paths{onDisk("a")}})
		own.stop()
		f.submitWith(f.originOn(own), fsm.Placement{})
		f.expect("", "directories on own, which is down")

		own = f.add(&host{id: "own", paths: place.Paths{onDisk("a")}})
		f.expect("own", "")
		own.stop()
		f.expect("", "bring own back")

		// After a reboot the node is recognized by its ID, and its neighbor on the machine through it.
		neighbor := f.add(&host{id: "neighbor", paths: place.Paths{onDisk("rebooted")}})
		own = f.add(&host{id: "own", paths: place.Paths{onDisk("rebooted")}})
		f.expect("neighbor own", "")
		own.stop()
		f.expect("neighbor", "")
		neighbor.stop()

		// Neither a placement nor a redo alone moves the job to another directory.
		f.redo()
		f.expect("", "placement.nodes=NAME")
		f.place(&fsm.Origin{Node: "own"}, fsm.Placement{Nodes: []string{"name-clone"}})
		f.expect("clone", "")
	})
}

func TestMissingDirectoryNamesTheNodes(t *testing.T) {
	const missing = "source directory does not exist on "
	for name, c := range map[string]struct {
		hosts  []*host
		origin string
		want   string
	}{
		"mistyped": {[]*host{{id: "n1", lacks: true}, {id: "n2", lacks: true}}, "n1", missing + "n1, n2: /data"},
		"many nodes": {
			[]*host{{id: "n1", lacks: true}, {id: "n2", lacks: true}, {id: "n3", lacks: true}, {id: "n4", lacks: true}},
			"n1", missing + "n1, n2, n3 (+1): /data",
		},
		"moved from a node that is down": {
			[]*host{{id: "n2", lacks: true}},
			"n1", missing + "n2: /data; n1 was down or not accepting work, so it was not checked",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, fsm.MinLevel, func(f *fleet) {
				for _, h := range c.hosts {
					f.add(h)
				}
				f.submitWith(&fsm.Origin{Node: c.origin}, fsm.Placement{})
				after(3 * stuckGracePeriod)
				if job := f.job("a"); job.State != fsm.Paused || !strings.HasSuffix(job.Reason, c.want) {
					f.t.Errorf("the job is %s with the reason %q, want it paused with %q", job.State, job.Reason, c.want)
				}
			})
		})
	}
}

func TestTaskNamesTheNodeThatLostItsDirectory(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		gone := &store.Error{Op: "list", Class: store.Misconfigured, Err: errors.New("source directory does not exist: /data")}
		f.submitWith(f.originOn(f.add(&host{id: "n1", paths: place.Paths{onDisk("a")}, fail: gone})), fsm.Placement{})
		after(3 * stuckGracePeriod)
		const want = "source directory does not exist on n1: /data"
		if lost := f.job("a").LostRanges; len(lost) != 1 || !strings.Contains(lost[0].Reason, want) {
			f.t.Errorf("LostRanges = %+v, want one with the reason %q", lost, want)
		}
	})
}

func TestRunningJobKeepsItsDirectoryUnderANewPlacement(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		f.add(&host{id: "clone", paths: place.Paths{onDisk("b")}})
		own := f.add(&host{id: "own", paths: place.Paths{onDisk("a")}})
		f.submitWith(f.originOn(own), fsm.Placement{})
		f.expect("own", "")
		f.place(&fsm.Origin{Node: "own"}, fsm.Placement{Nodes: []string{"clone"}})
		f.expect("", "which the job's placement excludes")
		f.redo()
		f.expect("clone", "")
	})
}

func TestSharedDirectoryOutlivesEveryNode(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		nas := func(inode uint64) place.Paths {
			return place.Paths{altered(mounted(inode), func(id *mount.Identity) { id.Path = "data" })}
		}
		f.add(&host{id: "stranger", paths: place.Paths{onDisk("b")}})
		old := f.add(&host{id: "n0", paths: nas(5)})
		f.submitWith(f.originOn(old), fsm.Placement{})
		for _, id := range []string{"n1", "n2"} {
			next := f.add(&host{id: id, paths: nas(5)})
			old.stop()
			f.expect(id, "")
			old = next
		}
		if got := f.job("a").Workers; !slices.Equal(got, []string{"n1", "n2"}) {
			t.Errorf("Workers = %q, want n1 and n2", got)
		}
		old.stop()
		f.add(&host{id: "n3", paths: nas(6)}) // The directory was removed and created again.
		f.redo()
		f.expect("n3", "")
	})
}

func TestDisagreementOutlastsARestart(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		f.add(&host{id: "n0", paths: place.Paths{onDisk("a")}})
		other := f.add(&host{id: "n1", paths: place.Paths{onDisk("b")}})
		f.submitWith(nil, fsm.Placement{}) // as an earlier release stored it
		f.expect("", "different directories")
		other.stop()
		f.expect("", "different directories")
		f.place(nil, fsm.Placement{Nodes: []string{"n0"}})
		f.expect("n0", "")
	})
}

func TestIneligibleNodesNeverOpenAJob(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		plain := f.add(&host{id: "plain"})
		dc1 := f.add(&host{id: "dc1", labels: placement.Labels{"site": "dc1"}})
		f.submitWith(nil, fsm.Placement{Labels: []string{"site=dc2"}})
		f.expect("", "placement.labels site=dc2")
		if got := f.standingOf("dc1").Reason; !strings.Contains(got, "does not have the label site=dc2") {
			t.Errorf("reason for dc1 = %q, want the missing label", got)
		}
		dc2 := f.add(&host{id: "dc2", labels: placement.Labels{"site": "dc2", "disk": "ssd"}})
		f.expect("dc2", "")
		dc2.stop()
		f.expect("", "no eligible node")
		if n := plain.opened.Load() + dc1.opened.Load(); n != 0 {
			t.Errorf("ineligible nodes opened the job %d times, want 0", n)
		}

		// An edit takes the running task from a node that it excludes.
		f.place(nil, fsm.Placement{Nodes: []string{"name-plain"}})
		f.expect("plain", "")
		f.place(nil, fsm.Placement{Labels: []string{"site=dc1"}})
		f.expect("dc1", "")
	})
}

func TestAdviceForANodeThatAcceptsNoWork(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		own := f.add(&host{id: "own", paths: place.Paths{onDisk("a")}})
		f.submitWith(f.originOn(own), fsm.Placement{})
		f.expect("own", "")
		own.stop()
		f.expect("", "bring own back, or start another node that can access them")
		f.add(&host{id: "clone", paths: place.Paths{onDisk("b")}})
		f.lowOnDisk.Store([]string{"other"})
		f.expect("", "no other node can access them")
		f.lowOnDisk.Store([]string{"other", "own"})
		f.expect("", "own accepts no work, because the disk of its data directory is nearly full")
		f.place(f.originOn(own), fsm.Placement{Nodes: []string{"own"}})
		f.expect("", "own accepts no work")
		f.lowOnDisk.Store([]string{})
		f.add(&host{id: "own", paths: place.Paths{onDisk("a")}})
		f.expect("own", "")
	})
}

func TestChosenDirectorySurvivesRedo(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		submitter := f.add(&host{id: "n1", lacks: true})
		chosen := f.add(&host{id: "n3", paths: place.Paths{onDisk("c")}})
		f.submitWith(f.originOn(submitter), fsm.Placement{})
		f.expect("n3", "")
		submitter.stop()
		f.add(&host{id: "n1", paths: place.Paths{onDisk("a")}})
		f.redo()
		f.expect("n3", "")

		chosen.stop()
		f.redo()
		f.expect("", "bring n3 back")
		f.add(&host{id: "n3", paths: place.Paths{onDisk("rebooted")}})
		f.expect("n3", "")
	})
}

func TestRedoRecreatesTheChosenDestination(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		missing := altered(onDisk("a"), func(id *mount.Identity) { id.Inode, id.Empty, id.Missing = 0, true, 2 })
		f.submitWith(f.originOn(f.add(&host{id: "own", paths: place.Paths{1: missing}})), fsm.Placement{})
		f.expect("own", "")
		f.add(&host{id: "other", paths: place.Paths{1: onDisk("b")}})
		f.redo()
		f.expect("own", "")
	})
}

func TestJobKeepsWaitingWhenANodeJoins(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		f.add(&host{id: "clone", paths: place.Paths{onDisk("b")}})
		f.submitWith(f.originOn(&host{id: "gone", paths: place.Paths{onDisk("a")}}), fsm.Placement{})
		f.expect("", "placement.nodes=NAME")
		f.add(&host{id: "slow", paths: place.Paths{onDisk("c")}, delay: 2 * originWindow})
		f.expect("", "placement.nodes=NAME")
	})
}
