//go:build integration

// Package commit_test measures how fast three nodes commit what happens to tasks: real logs on disk, TLS between the nodes, the
// real state machine, and the batcher of the leader's scheduler before them.
package commit_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const (
	proposers = 1000 // tasks that report beside each other
	patience  = 3 * time.Minute
	tries     = 3

	asked   = 5000 // events per second
	batched = 4    // events an entry, of any: a busy machine has fewer entries, not smaller ones
)

// TestCommitRate commits events of tasks for some seconds, many in an entry.
func TestCommitRate(t *testing.T) {
	span := 2 * time.Second
	if figure.Enforced() {
		span = 10 * time.Second
	}
	c := newTrio(t)
	for try := range tries {
		err := c.measure(t, fmt.Sprint("rate-", try), span)
		switch {
		case errors.Is(err, protocol.ErrNotLeader) || errors.Is(err, cluster.ErrNotLeader) || errors.Is(err, cluster.ErrUnknownOutcome):
			t.Logf("leadership moved while it was measured, as it does where a machine stalls: %v", err)
			continue
		case err != nil:
			t.Fatal(err)
		}
		c.checkEqual(t)
		return
	}
	t.Error("no leader lasted")
}

// measure works on tasks of a job for a time, and checks the rate and the size of the entries.
func (c *trio) measure(t *testing.T, job string, span time.Duration) error {
	t.Helper()
	l := c.lead(t)
	tasks, err := l.tasks(t.Context(), job)
	if err != nil {
		return err
	}
	before := l.applied()
	begin := time.Now()
	events, err := l.work(t.Context(), tasks, span)
	if err != nil {
		return err
	}
	took := time.Since(begin)
	entries := l.applied() - before
	rate := float64(events) / took.Seconds()
	figure.Check(t, rate >= asked, "%.0f events per second were committed, want at least %d", rate, asked)
	if float64(events) < batched*float64(entries) {
		t.Errorf("%d events took %d entries, want at least %d events in an entry", events, entries, batched)
	}
	return nil
}

// trio is three nodes on loopback.
type trio struct{ members []*member }

type member struct {
	node    *cluster.Node
	machine *fsm.Machine
	leader  *scheduler.Leader
	spool   *spool.Local
	segment *fsm.Segment // of records, in the spool: what tasks name when they advance
}

func newTrio(t *testing.T) *trio {
	t.Helper()
	key, err := keyring.NewKeyFile(filepath.Join(t.TempDir(), "key"))
	if err != nil {
		t.Fatal(err)
	}
	c := &trio{}
	var seeds []string
	for i := range 3 {
		m := startMember(t, key, fmt.Sprint("node-", i), seeds)
		seeds = append(seeds, m.node.GossipAddr())
		c.members = append(c.members, m)
	}
	return c
}

func startMember(t *testing.T, key keyring.Key, name string, seeds []string) *member {
	t.Helper()
	dir := t.TempDir()
	m := &member{machine: fsm.NewMachine()}
	log := slog.New(slog.DiscardHandler)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var err error
	m.node, err = cluster.Start(ctx, cluster.Config{
		Dir: filepath.Join(dir, "raft"), NodeID: name, Machine: m.machine, Logger: log,
		Network: &cluster.Network{
			Keys: []keyring.Key{key}, Dir: dir, Bind: "127.0.0.1", Join: seeds, Expect: 3, API: net.JoinHostPort("127.0.0.1", "1"),
			ClusterID: func() (id string) {
				m.machine.Read(func(s *fsm.State) { id = s.ClusterID() })
				return id
			},
			Found: func(id string) ([]byte, error) { return fsm.Encode(fsm.SetClusterID{ID: id}) },
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	spool, err := spool.Open(filepath.Join(dir, "spool"))
	if err != nil {
		t.Fatal(err)
	}
	m.spool = spool
	m.leader = scheduler.NewLeader(scheduler.LeaderConfig{Log: m.node, Machine: m.machine, Spool: spool, Logger: log, Node: name})
	life, end := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := m.leader.Run(life); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		end()
		running.Wait()
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := m.node.Shutdown(ctx); err != nil {
			t.Error(err)
		}
	})
	return m
}

// lead waits for the leader.
func (c *trio) lead(t *testing.T) *member {
	t.Helper()
	ready := make(chan *member, len(c.members))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for _, m := range c.members {
		go func() {
			if m.leader.Ready(ctx) == nil {
				ready <- m
			}
		}()
	}
	select {
	case m := <-ready:
		return m
	case <-ctx.Done():
		t.Fatal("there is no leader")
		return nil
	}
}

// propose commits a command that nothing speaks against.
func (m *member) propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	r, err := m.leader.Propose(ctx, c)
	if err == nil {
		err = r.Err
	}
	if err != nil {
		return r, fmt.Errorf("%T: %w", c, err)
	}
	return r, nil
}

// report commits a command as a worker does, by a call of the leader, which renews the worker's lease, too.
func (m *member) report(ctx context.Context, c fsm.Command) error {
	data, err := fsm.Encode(c)
	if err != nil {
		return err
	}
	resp, err := m.leader.Sync(ctx, protocol.SyncRequest{Node: nodeName, Instance: "instance", Commands: [][]byte{data}})
	if err == nil {
		err = resp.Results[0].Err()
	}
	if err != nil {
		return fmt.Errorf("%T: %w", c, err)
	}
	return nil
}

// applied is the index that the state is at.
func (m *member) applied() (index uint64) {
	m.machine.Read(func(s *fsm.State) { index = s.Index() })
	return index
}

// key is a key of a length that occurs.
func key(i int) []byte { return fmt.Appendf(nil, "photos/2019/album-%06d/IMG_%09d.jpeg", i/1000, i) }

const (
	nodeName = "node-0"
	perTask  = 100_000 // keys
)

// tasks makes a job and cuts it into copy tasks, one for each proposer.
func (m *member) tasks(parent context.Context, job string) ([]fsm.Task, error) {
	ctx, cancel := context.WithTimeout(parent, patience)
	defer cancel()
	nonce := []byte("0123456789abcdef")
	if _, err := m.propose(ctx, fsm.SubmitJob{ID: job, Nonce: nonce, Kind: "copy", Spec: []byte(`{}`)}); err != nil {
		return nil, err
	}
	if _, err := m.propose(ctx, fsm.StartPass{Job: job, Nonce: nonce, Pass: 1}); err != nil {
		return nil, err
	}
	// Of an epoch that never was: it only shows the leader that the worker is there.
	if err := m.report(ctx, fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{{Task: 1, Epoch: 1}}}); err != nil {
		return nil, err
	}
	if err := m.cut(ctx, job); err != nil {
		return nil, err
	}
	if err := m.record(ctx); err != nil {
		return nil, err
	}
	var all []fsm.Task
	m.machine.Read(func(s *fsm.State) {
		for task := range s.Pending(job) {
			all = append(all, *task)
		}
	})
	return all, nil
}

// record makes a segment of records, which the scheduler can fold with others.
func (m *member) record(ctx context.Context) error {
	data, err := record.Encode([]record.Record{{Key: "photos/2019/album/IMG.jpeg", Size: 1024}})
	if err != nil {
		return err
	}
	name, err := m.spool.Put(ctx, data)
	m.segment = &fsm.Segment{Name: name[:], Lines: 1}
	return err
}

// cut does the scan of a job.
func (m *member) cut(ctx context.Context, job string) error {
	var scan fsm.Task
	m.machine.Read(func(s *fsm.State) {
		for t := range s.PendingScans(job) {
			scan = *t
		}
	})
	granted, err := m.propose(ctx, grant(scan.ID))
	if err != nil {
		return err
	}
	var from []byte
	for made := 0; made < proposers; {
		a := fsm.AdvanceTask{Task: scan.ID, Epoch: granted.Index, From: from, Counts: fsm.Counts{Listed: 1}}
		for range 50 {
			made++
			to := key(made * perTask)
			a.Cuts = append(a.Cuts, fsm.NewCut{From: from, To: to, Objects: perTask, Bytes: perTask << 10, Digest: make([]byte, 16)})
			from = to
		}
		a.To = from
		if err := m.report(ctx, a); err != nil {
			return err
		}
	}
	return nil
}

func grant(task uint64) fsm.Command {
	return fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: nodeName}}}
}

// work takes every task, advances it again and again, gives it back, and so on, for a time. It returns how many events were
// committed, and the first thing that went wrong.
func (m *member) work(parent context.Context, tasks []fsm.Task, span time.Duration) (int64, error) {
	ctx, cancel := context.WithTimeout(parent, span+patience)
	defer cancel()
	end := time.Now().Add(span)
	var events atomic.Int64
	var running sync.WaitGroup
	failed := make(chan error, len(tasks))
	for _, task := range tasks {
		running.Go(func() {
			if err := m.life(ctx, task, end, &events); err != nil {
				failed <- err
			}
		})
	}
	running.Wait()
	select {
	case err := <-failed:
		return 0, err
	default:
		return events.Load(), nil
	}
}

// life is what happens to one task, five advances to each grant.
func (m *member) life(ctx context.Context, task fsm.Task, end time.Time, events *atomic.Int64) error {
	from, step := task.From, 0
	for time.Now().Before(end) {
		granted, err := m.propose(ctx, grant(task.ID))
		if err != nil {
			return err
		}
		for range 5 {
			step++
			to := append(append([]byte(nil), task.From...), fmt.Sprintf("/%08d", step)...)
			err := m.report(ctx, fsm.AdvanceTask{
				Task: task.ID, Epoch: granted.Index, From: from, To: to, Objects: 5000, Bytes: 5000 << 10, Digest: make([]byte, 16), Audit: m.segment,
				Counts: fsm.Counts{Copied: 5000, BytesFound: 5000 << 10, BytesCopied: 5000 << 10, BytesMoved: 5000 << 10, Verified: 5000},
			})
			if err != nil {
				return err
			}
			from = to
		}
		if err := m.report(ctx, fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{{Task: task.ID, Epoch: granted.Index}}}); err != nil {
			return err
		}
		events.Add(7)
	}
	return nil
}

// checkEqual compares the states of all nodes once they are at the same index.
func (c *trio) checkEqual(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		before := c.indexes()
		hashes := map[[32]byte]bool{}
		for _, m := range c.members {
			hashes[m.machine.Hash()] = true
		}
		if after := c.indexes(); before == after && after[0] == after[1] && after[0] == after[2] {
			if len(hashes) != 1 {
				t.Errorf("the states differ at index %d", after[0])
			}
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("the nodes are never at one index: %v", c.indexes())
		}
	}
}

func (c *trio) indexes() (all [3]uint64) {
	for i, m := range c.members {
		all[i] = m.applied()
	}
	return all
}
