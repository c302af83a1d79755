package cluster

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/busy"
)

func TestFounders(t *testing.T) {
	node := func(id string, change ...func(*Member)) Member {
		m := Member{ID: id, Alive: true, Expect: 3}
		for _, f := range change {
			f(&m)
		}
		return m
	}
	tests := []struct {
		name    string
		members []Member
		self    string
		want    []string
	}{
		{"too few", []Member{node("a"), node("b")}, "a", nil},
		{"enough", []Member{node("c"), node("b"), node("a")}, "b", []string{"a", "b", "c"}},
		{"the lowest of more", []Member{node("a"), node("b"), node("c"), node("d")}, "a", []string{"a", "b", "c"}},
		{"not among them", []Member{node("a"), node("b"), node("c"), node("d")}, "d", nil},
		{"one has state", []Member{node("a"), node("b"), node("c"), node("d", func(m *Member) { m.HasState = true })}, "a", nil},
		{"one knows a cluster", []Member{node("a"), node("b"), node("c", func(m *Member) { m.Cluster = "x" })}, "a", nil},
		{"one expects another number", []Member{node("a"), node("b"), node("c", func(m *Member) { m.Expect = 2 })}, "a", nil},
		{"one is dead", []Member{node("a"), node("b"), node("c", func(m *Member) { m.Alive = false })}, "a", nil},
		{"one only works", []Member{node("a"), node("b"), node("c", func(m *Member) { m.WorkerOnly = true })}, "a", nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if d := cmp.Diff(test.want, founders(test.members, test.self, 3)); d != "" {
				t.Errorf("founders() mismatch (-want +got):\n%s", d)
			}
		})
	}
}

func TestFoundation(t *testing.T) {
	for n, voters := range map[int]int{1: 1, 2: 1, 3: 3, 4: 3, 5: 5, 7: 5} {
		var ids []string
		for i := range n {
			ids = append(ids, string(rune('a'+i)))
		}
		got := 0
		for _, s := range initialConfiguration(ids).Servers {
			if s.Suffrage == 0 {
				got++
			}
		}
		if got != voters {
			t.Errorf("%d founders: %d voters", n, got)
		}
	}
}

// TestPledges binds a node to one list at a time.
func TestPledges(t *testing.T) {
	o, err := openClusterIdentity(filepath.Join(t.TempDir(), "cluster.json"))
	if err != nil {
		t.Fatal(err)
	}
	n := &network{nodeID: "b", table: newMemberTable(), identity: o}
	n.conf.Expect, n.conf.Timing.Probe = 3, time.Hour
	for _, id := range []string{"a", "b", "c"} {
		n.table.put(Member{ID: id, Alive: true, Expect: 3}, planNow)
	}
	first, second := []string{"a", "b", "c"}, []string{"_", "a", "b"}
	b := newBootstrap(n, false)
	if err := b.pledge(second); err == nil {
		t.Error("pledged to a list that it does not see")
	}
	for range 2 {
		if err := b.pledge(first); err != nil {
			t.Error(err)
		}
	}
	n.table.put(Member{ID: "_", Alive: true, Expect: 3}, planNow) // from now on it sees the second list
	if err := b.pledge(second); err == nil {
		t.Error("pledged to two lists")
	}
	if _, err := o.accept(Member{ID: "x", Cluster: "other"}); err != nil {
		t.Error(err)
	}
	if o.id != "" {
		t.Error("took a cluster's ID while pledged")
	}
	b.until = time.Now()
	if err := b.pledge(second); err != nil {
		t.Error(err)
	}
	if err := newBootstrap(n, true).pledge(second); err == nil {
		t.Error("pledged right after a restart")
	}
	o.noteState(true)
	if err := newBootstrap(n, false).pledge(second); err == nil {
		t.Error("pledged with a state")
	}
}

func TestOrigin(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cluster.json")
	reopen := func() *clusterIdentity {
		t.Helper()
		o, err := openClusterIdentity(path)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	o := reopen()
	accept := func(cluster string) error {
		_, err := o.accept(Member{ID: "m" + cluster, Cluster: cluster})
		return err
	}
	if err := accept(""); err != nil || o.cluster() != "" {
		t.Errorf("accept(\"\") = %v, cluster = %q; want nil and no cluster", err, o.cluster())
	}
	if err := accept("x"); err != nil {
		t.Error(err)
	}
	if o.cluster() != "" {
		t.Error("told before it is kept")
	}
	if err := accept("y"); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("a second cluster: %v", err)
	}
	if first, err := o.accept(Member{ID: "my", Cluster: "y"}); err == nil || first {
		t.Error("refused for the first time twice")
	}
	if err := o.learn(""); err != nil || o.cluster() != "x" {
		t.Errorf("learn(\"\") = %v, cluster = %q; want nil and x", err, o.cluster())
	}
	o = reopen()
	if o.cluster() != "x" {
		t.Errorf("after a restart the cluster is %q", o.cluster())
	}
	if err := o.learn("x"); err != nil {
		t.Error(err)
	}
	if err := o.learn("y"); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("a state of another cluster: %v", err)
	}
	if err := os.WriteFile(path, []byte("broken"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := openClusterIdentity(path); err == nil {
		t.Error("a broken file is read")
	}
}

// TestOriginOfAState takes no ID from others once there is a state, for the state will have one.
func TestOriginOfAState(t *testing.T) {
	o, err := openClusterIdentity(filepath.Join(t.TempDir(), "cluster.json"))
	if err != nil {
		t.Fatal(err)
	}
	o.noteState(true)
	if _, err := o.accept(Member{ID: "a", Cluster: "x"}); err != nil {
		t.Error(err)
	}
	if err := o.learn("y"); err != nil || o.cluster() != "y" {
		t.Errorf("learn(\"y\") = %v, cluster = %q; want nil and y", err, o.cluster())
	}
	if _, err := o.accept(Member{ID: "a", Cluster: "x"}); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("accept() error = %v, want ErrOtherCluster", err)
	}
}

func TestStartsAreCounted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "starts")
	for want := range uint64(3) {
		if got, err := countStart(path); err != nil || got != want+1 {
			t.Errorf("countStart() = %d, %v, want %d, nil", got, err, want+1)
		}
	}
	if err := os.WriteFile(path, []byte("many"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := countStart(path); err == nil {
		t.Error("a broken file is read")
	}
}

func TestTable(t *testing.T) {
	tb := newMemberTable()
	at := func(s int) time.Time { return planNow.Add(time.Duration(s) * time.Second) }
	tb.put(Member{ID: "a", Start: 2, Alive: true}, at(0))
	changed := tb.wait()
	tb.put(Member{ID: "a", Start: 2, Alive: true}, at(1))
	tb.put(Member{ID: "a", Start: 1, Alive: true, Peer: "old"}, at(1)) // a late message of the life before
	tb.markDead("a", 1, at(1))
	tb.markDead("nobody", 1, at(1))
	select {
	case <-changed:
		t.Error("nothing has changed, and it is said to")
	default:
	}
	tb.markDead("a", 2, at(2))
	<-changed
	if m, _ := tb.get("a"); m.Alive || !m.Since.Equal(at(2)) {
		t.Errorf("member a = %+v, want dead since %v", m, at(2))
	}
	tb.update("a", func(m *Member) { m.Leaving = true })
	tb.put(Member{ID: "a", Start: 2}, at(3))
	if m, _ := tb.get("a"); !m.Leaving {
		t.Error("it was said to leave, and stays")
	}
	tb.put(Member{ID: "a", Start: 2, Alive: true}, at(3))
	if m, _ := tb.get("a"); m.Leaving {
		t.Error("it was only cut off while it was removed, and counts as gone")
	}
	tb.put(Member{ID: "a", Start: 3, Alive: true}, at(4))
	if m, _ := tb.get("a"); m.Leaving || !m.Alive || !m.Since.Equal(at(3)) {
		t.Errorf("a new life: %+v", m)
	}
	tb.put(Member{ID: "self", Alive: true, Self: true}, at(4))
	if got := tb.alive(); len(got) != 1 || got[0].ID != "a" {
		t.Errorf("alive() = %v, want only a", got)
	}
	tb.remove("a")
	if len(tb.all()) != 1 {
		t.Errorf("all() = %v after remove(), want 1 member", tb.all())
	}
}

func TestMembersAreKept(t *testing.T) {
	n := &network{nodeID: "self", table: newMemberTable(), log: slog.New(slog.DiscardHandler)}
	n.conf.Dir, n.duplicates = t.TempDir(), newDuplicateDetector(n)
	n.table.put(Member{ID: "self", Self: true, Alive: true, Peer: "s"}, planNow)
	n.table.put(Member{ID: "a", Start: 4, Alive: true, Peer: "p", Gossip: "g", Cluster: "c", Term: 3}, planNow)
	n.table.put(Member{ID: "b", Peer: "p2", Gossip: "g2"}, planNow)
	n.table.put(Member{ID: "gone", Leaving: true}, planNow)
	if err := n.saveMembers(n.addresses()); err != nil {
		t.Fatal(err)
	}
	n.table = newMemberTable()
	if err := n.loadMembers(); err != nil {
		t.Fatal(err)
	}
	if home := n.duplicates.lastAddress; home != "s" {
		t.Errorf("this node was at %q", home)
	}
	got := n.table.all()
	if len(got) != 2 || !got[1].Since.Equal(planNow) || got[0].Since.Before(planNow) {
		t.Fatalf("all() = %+v, want 2 members, the second since planNow and the first no earlier", got)
	}
	got[0].Since, got[1].Since = time.Time{}, time.Time{}
	want := []Member{{ID: "a", Start: 4, Peer: "p", Gossip: "g", Cluster: "c"}, {ID: "b", Peer: "p2", Gossip: "g2"}}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("members mismatch (-want +got):\n%s", d)
	}
	if err := os.WriteFile(n.membersPath(), []byte("broken"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := n.loadMembers(); err != nil { // it is only a help
		t.Error(err)
	}
}

func TestSeedsAreResolved(t *testing.T) {
	for seed, want := range map[string]string{
		"127.0.0.1": "127.0.0.1:7462", "127.0.0.1:80": "127.0.0.1:80", "[::1]:80": "[::1]:80", "::1": "[::1]:7462",
	} {
		got, err := resolveSeed(deadline(t), seed)
		if err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("resolveSeed(%q) = %v, %v, want [%v], nil", seed, got, err, want)
		}
	}
	if got, err := resolveSeed(deadline(t), "localhost:1"); err != nil || !slices.Contains(got, "127.0.0.1:1") {
		t.Errorf("resolveSeed(localhost:1) = %v, %v, want it to include 127.0.0.1:1", got, err)
	}
}

func TestGossipLog(t *testing.T) {
	var buf logBuffer
	l := gossipLogger(slog.New(slog.NewTextHandler(&buf, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}})))
	for range 2 {
		l.Printf("[ERR] memberlist: failed to receive: no installed keys could decrypt the message from=10.0.0.9:4711")
	}
	l.Printf("[ERR] memberlist: discarding stream with unacceptable label %q: from=[::1]:4711", "x")
	l.Printf("[ERR] memberlist: Push/Pull with x failed")
	l.Printf("[WARN] memberlist: Refuting a suspect message")
	got := buf.String()
	for text, want := range map[string]int{
		`level=WARN msg="peer 10.0.0.9 does not have this cluster's key"`:              1,
		`level=WARN msg="peer ::1 belongs to a cluster with a different gossip label"`: 1,
		`level=INFO msg="Push/Pull with x failed" component=gossip`:                    1,
		`Refuting`: 0,
	} {
		if n := strings.Count(got, text); n != want {
			t.Errorf("%q is there %d times, want %d, in:\n%s", text, n, want, got)
		}
	}
}

// TestFiveNodesExpectThree starts a fourth and a fifth node with the founders' command line, at the same time as them.
func TestFiveNodesExpectThree(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	var seeds []string
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		n := c.prepare(name, 3, seeds...)
		c.start(n)
		seeds = append(seeds, n.GossipAddr())
	}
	c.voters(5, 5)
	c.apply("one")
	c.everywhere("one")
	ids := map[string]bool{}
	for _, n := range c.running() {
		ids[n.machine.id()] = true
	}
	if len(ids) != 1 {
		t.Errorf("nodes formed %d clusters, want 1", len(ids))
	}
}
