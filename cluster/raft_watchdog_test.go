//go:build integration

package cluster

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// faultyLog is a Raft log whose writes can fail or hang.
type faultyLog struct {
	*raft.InmemStore
	full, hung atomic.Bool
	release    <-chan struct{} // ends hung writes
}

func (l *faultyLog) StoreLogs(logs []*raft.Log) error {
	if l.hung.Load() {
		<-l.release
	}
	if l.full.Load() {
		return errors.New("no space left on device")
	}
	return l.InmemStore.StoreLogs(logs)
}

// startFaultyVoter starts one of the voters "a" and "b".
func startFaultyVoter(t *testing.T, transport raft.Transport, timeout time.Duration) (*Node, *faultyLog) {
	t.Helper()
	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogOutput = raft.ServerID(transport.LocalAddr()), io.Discard
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = timeout, timeout, timeout
	disk := &faultyLog{InmemStore: raft.NewInmemStore(), release: t.Context().Done()}
	machine := newRaftFSM(Config{Machine: &recorder{}})
	r, err := raft.NewRaft(conf, machine, disk, disk, raft.NewInmemSnapshotStore(), transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Shutdown() })
	voters := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}}}
	if err := r.BootstrapCluster(voters).Error(); err != nil {
		t.Fatal(err)
	}
	return &Node{raft: r}, disk
}

func TestWatchdogReportsOnlyItsOwnDisk(t *testing.T) {
	const limit = 2 * time.Second
	_, a := raft.NewInmemTransport("a")
	_, b := raft.NewInmemTransport("b")
	a.Connect("b", b)
	b.Connect("a", a)
	_, followerDisk := startFaultyVoter(t, b, time.Hour)
	leader, leaderDisk := startFaultyVoter(t, a, limit)
	lead(t, leader)

	var stuck atomic.Bool
	leader.startWatchdog(Config{StuckAfter: limit, OnStuck: func(error) { stuck.Store(true) }})
	t.Cleanup(leader.stop)
	returned := make(chan error, 2)
	barrier := func() { returned <- leader.Barrier(t.Context()) }

	followerDisk.full.Store(true)
	go barrier()
	select {
	case err := <-returned:
		t.Fatalf("Barrier() = %v, want it to wait for the follower", err)
	case <-time.After(2 * limit):
	}
	if stuck.Load() {
		t.Fatal("OnStuck was called for the follower's full disk, want no call")
	}

	leaderDisk.hung.Store(true)
	go barrier()
	eventually(t, "the watchdog reports the leader's hung disk", stuck.Load)
}
