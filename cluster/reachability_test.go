package cluster

import "testing"

func TestBlockedPorts(t *testing.T) {
	m := Member{Peer: "h:1", Gossip: "h:2"}
	for _, test := range []struct {
		blocked     blockedPorts
		unreachable bool
		text        string
	}{
		{blockedPorts{}, false, ""},
		{blockedPorts{Peer: true}, true, "h:1/tcp"},
		{blockedPorts{GossipTCP: true}, false, "h:2/tcp"},
		{blockedPorts{GossipUDP: true}, false, "h:2/udp"},
		{blockedPorts{GossipTCP: true, GossipUDP: true}, true, "h:2/tcp, h:2/udp"},
	} {
		if got, text := test.blocked.unreachable(), test.blocked.describe(m); got != test.unreachable || text != test.text {
			t.Errorf("%+v: unreachable, describe = %v, %q, want %v, %q", test.blocked, got, text, test.unreachable, test.text)
		}
	}
}

func TestMayVote(t *testing.T) {
	for _, test := range []struct {
		status memberStatus
		want   bool
	}{
		{memberStatus{Applied: 1000}, true},
		{memberStatus{Applied: 1}, false},
		{memberStatus{Applied: 1000, Stopping: true}, false},
		{memberStatus{Applied: 1000, Unconfirmed: true}, false},
	} {
		if got := test.status.mayVote(1000); got != test.want {
			t.Errorf("%+v: mayVote(1000) = %v, want %v", test.status, got, test.want)
		}
	}
}
