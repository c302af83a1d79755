package scheduler

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// compare implements LeaderConfig.Compare.
func (f *fleet) compare(_ context.Context, _ *fsm.Job, c place.Comparison) (place.Findings, error) {
	f.comparisons.Add(1)
	if c.Probe {
		f.probes.Add(1)
	}
	time.Sleep(time.Duration(f.slowness.Load()))
	known, _ := f.stores.Load(c.Known)
	if other, _ := f.stores.Load(c.Other); other != known {
		return place.Findings{}, errors.New("other files")
	}
	return place.Findings{DirTimes: f.dirTimes.Load()}, nil
}

// onFUSE returns a directory on a mount whose identity is the same on every machine, except for its volume.
func onFUSE(volume string) *mount.Identity {
	return &mount.Identity{Type: "fuse.x", Source: "data", MountRoot: "/", MountPoint: "/mnt", MountInode: 1, Inode: 7, Volume: volume, Path: "p"}
}

func onUSB(volume string) *mount.Identity {
	return altered(onFUSE(volume), func(id *mount.Identity) { id.Type, id.Device = "fuseblk", volume != "" })
}

// addFUSE adds a host whose source is on the given store.
func (f *fleet) addFUSE(id, store string) *host {
	return f.add(&host{id: id, paths: place.Paths{onFUSE(id)}, store: store})
}

func TestNodesJoinOnlyWithEvidence(t *testing.T) {
	otherInode := func(id *mount.Identity) { id.Inode++ }
	submounts := func(digest string) *mount.Identity {
		return altered(mounted(5), func(id *mount.Identity) { id.Submounts = digest })
	}
	for name, c := range map[string]struct {
		own, other *mount.Identity
		store      string
		joins      bool
		compared   bool
	}{
		"one store":               {onFUSE("a"), onFUSE("b"), "", true, true},
		"with its own inodes":     {onFUSE("a"), altered(onFUSE("b"), otherInode), "", true, true},
		"another store":           {onFUSE("a"), onFUSE("b"), "another", false, true},
		"one machine":             {onFUSE("a"), onFUSE("a"), "", true, false},
		"replaced on one machine": {onFUSE("a"), altered(onFUSE("a"), otherInode), "", false, false},
		"an older release":        {onFUSE("a"), onFUSE(""), "", false, false},
		"two older releases":      {onFUSE(""), onFUSE(""), "", false, false},
		"cloned disks":            {onUSB("a"), onUSB("b"), "", false, false},
		"a disk and an older one": {onUSB("a"), onUSB(""), "", false, false},
		"not Linux":               {&mount.Identity{Volume: "a"}, &mount.Identity{Volume: "b"}, "another", false, true},
		"NFS":                     {submounts("x"), submounts("x"), "another", true, false},
		"a mount is missing":      {submounts("x"), submounts("y"), "", false, false},
	} {
		for side := range 2 {
			t.Run(name+"/"+place.SideOf(side), func(t *testing.T) {
				withFleet(t, fsm.MaxLevel, func(f *fleet) {
					own, other := &host{id: "own"}, &host{id: "other", store: c.store}
					own.paths[side], other.paths[side] = c.own, c.other
					f.add(other)
					f.submitWith(f.originOn(f.add(own)), fsm.Placement{})
					f.expect(map[bool]string{true: "other own", false: "own"}[c.joins], "")
					n, probes := f.comparisons.Load(), f.probes.Load()
					if limit := map[bool]int64{true: 1, false: 9}[c.joins]; (n > 0) != c.compared || n > limit {
						f.t.Errorf("the leader asked for %d comparisons, want some: %v, and at most %d", n, c.compared, limit)
					}
					if probes != n*int64(side) {
						f.t.Errorf("%d of %d comparisons wrote a probe, want that only at a destination", probes, n)
					}
				})
			})
		}
	}
}

func TestCheckWritesNoProbe(t *testing.T) {
	if place.IsWritten(&fsm.Job{Type: fsm.TypeVerify}, place.DestinationPath) || !place.IsWritten(&fsm.Job{Type: fsm.TypeCopy}, place.DestinationPath) {
		t.Error("IsWritten() is wrong for a destination, want true only for a copy")
	}
}

func TestComparisonIsRepeated(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		f.addFUSE("other", "stale cache")
		f.submitWith(f.originOn(f.addFUSE("own", "")), fsm.Placement{})
		f.expect("own", "")
		if e := f.standingOf("other"); e.Side != "source" || !strings.Contains(e.Reason, "same files as own: other files") {
			f.t.Errorf("the status of the other node is %+v, want the result of the comparison", e)
		}
		f.stores.Store("other", "")
		f.expect("other own", "")
	})
}

func TestSubmitterWithoutTheMount(t *testing.T) {
	for store, ready := range map[string]string{"": "n1 n2", "another": ""} {
		withFleet(t, fsm.MaxLevel, func(f *fleet) {
			f.addFUSE("n1", "")
			f.addFUSE("n2", store)
			f.submitWith(f.originOn(f.add(&host{id: "lacking", lacks: true})), fsm.Placement{})
			f.expect(ready, map[string]string{"another": "different directories on n1, n2"}[store])
		})
	}
}

func TestRemountedNodeNeedsNewEvidence(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		own, other := f.addFUSE("own", ""), f.addFUSE("other", "")
		f.submitWith(f.originOn(own), fsm.Placement{})
		f.expect("other own", "")
		own.stop()
		f.expect("other", "") // It now counts among the workers of the pass.
		other.stop()
		f.add(&host{id: "other", paths: place.Paths{onFUSE("remounted")}, store: "another"})
		f.expect("", "directories on own, which is down")
		f.addFUSE("own", "")
		f.expect("own", "")
	})
}

// startWith starts a pass as an earlier leader did, in which the node other has held a task.
func (f *fleet) startWith(source *mount.Identity) {
	f.submitWith(nil, fsm.Placement{})
	job := f.job("a")
	fix, err := place.FixCommand(job, protocol.KeyOf(job, 1), &protocol.Preflight{Sender: "own", Source: source}, false)
	if err != nil {
		f.t.Fatal(err)
	}
	f.must(fix)
	f.must(fsm.StartPass{Job: "a", Nonce: nonceOf("a"), Pass: 1, At: time.Now().UnixNano()})
	old := f.puppet("other", 1)
	old.work()
	after(3 * stuckGracePeriod) // The leader forgets the puppet.
}

func TestNewLeaderTrustsTheWorkersOfAPass(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		f.startWith(onFUSE("own"))
		f.addFUSE("late", "")
		f.addFUSE("stranger", "another")
		f.expect("", "directories on own, which is down")
		f.addFUSE("other", "")
		f.expect("late other", "")
	})
}

func TestIdentitiesOf090MatchOnlyOnTheirNode(t *testing.T) {
	for name, c := range map[string]struct {
		dir   func(volume string) *mount.Identity
		ready string
	}{"disks": {onUSB, "own"}, "one store": {onFUSE, "other own"}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, fsm.MaxLevel, func(f *fleet) {
				f.startWith(c.dir(""))
				f.add(&host{id: "other", paths: place.Paths{c.dir("b")}})
				f.expect("", "directories on own, which is down")
				f.add(&host{id: "own", paths: place.Paths{c.dir("a")}})
				f.expect(c.ready, "")
			})
		})
	}
}

func TestOnlyTheRecordedNodeScans(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		f.addFUSE("a-other", "") // It would come first.
		own := f.addFUSE("own", "")
		f.submitWith(f.originOn(own), fsm.Placement{})
		f.expect("a-other own", "")
		if own.running.Load() != 1 {
			f.t.Error("the scan runs on a node that was admitted by a sample, want it on the submitting node")
		}
	})
	for name, c := range map[string]struct {
		task fsm.Task
		want bool
	}{
		"list":     {fsm.Task{Kind: fsm.ListTask}, true},
		"parts":    {fsm.Task{Kind: fsm.PartsTask}, true},
		"retry":    {fsm.Task{Kind: fsm.ListTask, Retry: true}, false},
		"deletion": {fsm.Task{Kind: fsm.ListTask, Delete: true}, false},
		"move":     {fsm.Task{Kind: fsm.ListTask, Move: true}, false},
		"finish":   {fsm.Task{Kind: fsm.FinishTask}, false},
	} {
		if got := hasListedKeys(&c.task); got != c.want {
			t.Errorf("hasListedKeys(%s) = %v, want %v", name, got, c.want)
		}
	}
}

func TestNodeWithOtherFilesStaysOut(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		own := f.addFUSE("own", "")
		f.add(&host{id: "other", paths: place.Paths{onFUSE("b")}, fail: transfer.ErrOtherFiles})
		f.submitWith(f.originOn(own), fsm.Placement{})
		f.expect("other own", "")
		own.stop()
		after(5 * time.Minute)
		if j := f.job("a"); j.State != fsm.Running || j.TasksLost > 0 || f.standingOf("other").Ready {
			f.t.Errorf("the job is %s (%s) with %+v, want it to wait without that node", j.State, j.Reason, f.standingOf("other"))
		}
	})
}

func TestPassWaitsForItsProbes(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		f.slowness.Store(int64(10 * time.Second))
		f.add(&host{id: "other", paths: place.Paths{nil, onFUSE("b")}})
		own := f.puppet("own", 1)
		own.destination = onFUSE("a")
		own.poll()
		f.submitWith(f.originOn(&host{id: "own", paths: place.Paths{nil, own.destination}}), fsm.Placement{})
		begin := time.Now()
		if err := own.do(cutsOf(f.task(own.work()[0].Task.ID), 0, 0, true)); err != nil {
			f.t.Fatal(err)
		}
		f.eventually("finished", func() bool { return f.job("a").State == fsm.Succeeded })
		if took := time.Since(begin); took < 10*time.Second {
			f.t.Errorf("the pass ended after %v, want it to wait 10s for the probe", took)
		}
	})
}

func TestTemporaryWorkersOnUnknownFileSystems(t *testing.T) {
	for name, c := range map[string]struct {
		store     string
		placement fsm.Placement
		ready     string
	}{
		"one store":             {"", fsm.Placement{}, "p w1 w2"},
		"only workers":          {"", fsm.Placement{Labels: []string{"pool=spot"}}, "w1 w2"},
		"stores of their own":   {"own", fsm.Placement{}, ""},
		"only those, unchecked": {"own", fsm.Placement{Labels: []string{"pool=spot"}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, fsm.MinLevel, func(f *fleet) {
				f.add(&host{id: "p", paths: place.Paths{nil, onFUSE("p")}})
				var worker *host
				for _, id := range []string{"w1", "w2"} {
					worker = f.add(&host{
						id: id, paths: place.Paths{nil, onFUSE(id)}, temporary: true, labels: placement.Labels{"pool": "spot"},
						store: strings.ReplaceAll(c.store, "own", id),
					})
				}
				f.submitWith(f.originOn(worker), c.placement)
				if c.ready != "" {
					f.expect(c.ready, "")
					return
				}
				after(3 * stuckGracePeriod)
				if j := f.job("a"); j.State != fsm.Paused || !strings.Contains(j.Reason, "placement.nodes") {
					f.t.Errorf("the job is %s (%s), want it paused with advice to name the node", j.State, j.Reason)
				}
			})
		})
	}
}

// Job.Workers may name nodes that 0.9.0 admitted, until the pass that has new places starts.
func TestWorkersOfAnEarlierPassAreNotTrusted(t *testing.T) {
	fix, err := place.FixCommand(&fsm.Job{}, protocol.JobKey{}, &protocol.Preflight{Sender: "own", Source: onFUSE("a")}, false)
	if err != nil {
		t.Fatal(err)
	}
	for pass, want := range map[uint64]bool{1: false, 2: true} {
		job := &fsm.Job{Pass: pass, Workers: []string{"other"}, Places: &fsm.Places{Pass: 2, Source: fix.Source}}
		if got := newCrowd(t, 0, 0).r.places.wasAdmitted(job, mountKey{node: "other"}); got != want {
			t.Errorf("wasAdmitted() in pass %d, with the places of pass 2 = %v, want %v", pass, got, want)
		}
	}
}

func TestPassStartsWithThePreflightOfTheRecordedNode(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		f.addFUSE("a-other", "")
		f.submitWith(f.originOn(f.addFUSE("own", "")), fsm.Placement{})
		f.expect("a-other own", "")
		r, job := f.leader.established(), f.job("a")
		r.mu.Lock()
		defer r.mu.Unlock()
		if passed, _ := r.preflight.outcome(job, protocol.KeyOf(job, 1)); passed == nil || passed.Sender != "own" {
			f.t.Errorf("outcome() = %+v, want the preflight of the node own", passed)
		}
	})
}

func TestOldJobWithoutANodeDoesNotGuess(t *testing.T) {
	for store, ready := range map[string]string{"": "n1 n2", "another": ""} {
		withFleet(t, fsm.MinLevel, func(f *fleet) {
			f.finishAs050(onFUSE(""))
			f.addFUSE("n1", "")
			f.addFUSE("n2", store)
			ctx, cancel := context.WithCancel(f.t.Context())
			defer cancel()
			go func() { _, _ = f.leader.RequestPass(ctx, "a", 1) }() // The status shows the result.
			after(10 * time.Second)
			if started := f.job("a").Pass == 2; started != (ready != "") {
				f.t.Errorf("the pass has started: %v, want that only if both nodes see the same files", started)
			}
			if st, _ := f.leader.Status("a"); ready == "" && !strings.Contains(st.Waits, "different directories on n1, n2") {
				f.t.Errorf("the job waits with %q, want both nodes named", st.Waits)
			}
		})
	}
}

// finishFirstPass runs a job's first pass on a puppet named own, while the other hosts join it.
func (f *fleet) finishFirstPass(limits fsm.JobLimits) *puppet {
	own := f.puppet("own", 1)
	own.source = onFUSE("a")
	f.stores.Store("own", "")
	own.poll()
	f.must(fsm.SubmitJob{
		ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`), Limits: limits,
		Origin: f.originOn(&host{id: "own", paths: place.Paths{own.source}}),
	})
	scan := f.task(own.work()[0].Task.ID)
	f.eventually("compared", func() bool { return f.standingOf("other").Ready })
	if err := own.do(cutsOf(scan, 0, 0, true)); err != nil {
		f.t.Fatal(err)
	}
	f.eventually("finished", func() bool { return f.job("a").State == fsm.Succeeded })
	return own
}

// A mount of another store may get the device number of the one that it replaces.
func TestEachPassNeedsNewEvidence(t *testing.T) {
	for _, store := range []string{"", "another"} {
		withFleet(t, fsm.MaxLevel, func(f *fleet) {
			f.addFUSE("other", "")
			own := f.finishFirstPass(fsm.JobLimits{})
			f.stores.Store("other", store)
			f.slowness.Store(int64(time.Second))
			if err := requestPass(f.rig, own); err != nil {
				f.t.Fatal(err)
			}
			if f.standingOf("other").Ready {
				f.t.Error("the other node is ready before the second pass has compared it")
			}
			after(2 * time.Second)
			if got := f.standingOf("other"); got.Ready != (store == "") {
				f.t.Errorf("with the store %q, the other node's status is %+v", store, got)
			}
		})
	}
}

func TestOnlyAJobThatDeletesNothingLeavesItsNode(t *testing.T) {
	for name, limits := range map[string]fsm.JobLimits{"copy": {}, "sync": {Delete: fsm.DeleteLimits{Apply: true}}, "move": {Move: true}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, fsm.MaxLevel, func(f *fleet) {
				f.must(fsm.SetSettings{Settings: map[string]string{"allow_move": "on"}})
				f.addFUSE("other", "")
				f.finishFirstPass(limits)
				after(stuckGracePeriod) // The leader forgets the puppet.
				ctx, cancel := context.WithCancel(f.t.Context())
				defer cancel()
				go func() { _, _ = f.leader.RequestPass(ctx, "a", 1) }() // The status shows the result.
				after(10 * time.Second)
				st, _ := f.leader.Status("a")
				if started := st.Job.Pass == 2; started != (name == "copy") || !started && !strings.Contains(st.Waits, "own, which is down") {
					f.t.Errorf("the job is in pass %d and waits with %q, want only a copy to continue", st.Job.Pass, st.Waits)
				}
			})
		})
	}
}

func TestRunningSyncWaitsForItsNode(t *testing.T) {
	withFleet(t, fsm.MaxLevel, func(f *fleet) {
		f.addFUSE("other", "")
		own := f.addFUSE("own", "")
		f.must(fsm.SubmitJob{
			ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`), Origin: f.originOn(own),
			Limits: fsm.JobLimits{Delete: fsm.DeleteLimits{Apply: true}},
		})
		f.expect("other own", "")
		own.stop()
		f.expect("", "directories on own, which is down")
		f.addFUSE("own", "")
		f.expect("other own", "")
	})
}

func TestStaleEvidenceIsNotPassedOn(t *testing.T) {
	fix, err := place.FixCommand(&fsm.Job{}, protocol.JobKey{}, &protocol.Preflight{Sender: "own", Source: onFUSE("a")}, false)
	if err != nil {
		t.Fatal(err)
	}
	job := &fsm.Job{ID: "a", Places: &fsm.Places{Pass: 2, Source: fix.Source}}
	first, second := protocol.JobKey{Pass: 1}, protocol.JobKey{Pass: 2}
	for name, c := range map[string]struct {
		group    string
		joinedIn protocol.JobKey
		want     bool
	}{"current": {"a", second, true}, "stale": {"a", first, false}, "another group": {"b", second, false}} {
		r, member, other := newCrowd(t, 0, 0).r, mountKey{node: "member"}, mountKey{node: "other"}
		r.places.memos.getOrCreate(job.ID).mounts = map[mountKey]*mountMemo{
			member: {dir: onFUSE("b"), group: c.group, pass: second, joinedIn: c.joinedIn},
			other:  {dir: onFUSE("c"), group: "c", pass: second, joinedIn: second},
		}
		if _, found := r.comparer.reference(job, []mountKey{member, other}, other); found != c.want {
			t.Errorf("%s: reference() found a member: %v, want %v", name, found, c.want)
		}
	}
}

func TestPieceGoesToASampledNodeOnlyIfItsDirectoriesCanBeConfirmed(t *testing.T) {
	for name, c := range map[string]struct{ dirTimes, deletes, want bool }{
		"a copy":         {dirTimes: true, want: true},
		"invented times": {},
		"a sync":         {dirTimes: true, deletes: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, fsm.MaxLevel, func(f *fleet) {
				f.dirTimes.Store(c.dirTimes)
				other, own := f.addFUSE("a-other", ""), f.addFUSE("own", "")
				f.must(fsm.SubmitJob{
					ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`), Origin: f.originOn(own),
					Limits: fsm.JobLimits{Delete: fsm.DeleteLimits{Apply: c.deletes}},
				})
				f.expect("a-other own", "")
				var scan fsm.Task
				f.log.machine.Read(func(s *fsm.State) {
					for task := range s.LeasedOf("a") {
						scan = *task
					}
				})
				f.must(fsm.SplitTask{Task: scan.ID, Epoch: scan.Epoch, At: []byte("m\x00")})
				after(time.Second)
				if runs := other.running.Load() == 1; runs != c.want || other.confirming.Load() != c.want || own.confirming.Load() {
					f.t.Errorf("the other node scans: %v, and has its directories confirmed: %v; want %v", runs, other.confirming.Load(), c.want)
				}
				asked := own.splitRequests.Load()
				after(2 * maxSplitTimeout)
				if more := own.splitRequests.Load() - asked; more > 0 {
					f.t.Errorf("the scan was asked %d more times to split, although no node can take a piece", more)
				}
			})
		})
	}
}
