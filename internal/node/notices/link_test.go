package notices

import (
	"testing"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestLinkNeedsAnAddressThatOthersCanReach(t *testing.T) {
	self := func(api, peer string) cluster.Member {
		return cluster.Member{API: api, Peer: peer, Alive: true, Self: true}
	}
	local, other := self("127.0.0.1:7460", "10.0.0.1:7461"), cluster.Member{API: "10.0.0.2:7460", Alive: true}
	for name, c := range map[string]struct {
		members []cluster.Member
		want    string
	}{
		"loopback":           {[]cluster.Member{local}, ""},
		"own address":        {[]cluster.Member{other, self("10.0.0.1:80", ""), other}, "https://10.0.0.1:80/p"},
		"all interfaces":     {[]cluster.Member{self("[::]:7460", "box1.example:7461")}, "https://box1.example:7460/p"},
		"IPv6":               {[]cluster.Member{self("[::]:7460", "[fd00::1]:7461")}, "https://[fd00::1]:7460/p"},
		"loopback for peers": {[]cluster.Member{self("0.0.0.0:7460", "localhost:7461")}, ""},
		"nothing advertised": {[]cluster.Member{self("0.0.0.0:7460", "")}, ""},
		"link-local":         {[]cluster.Member{self("[fe80::1%eth0]:7460", "")}, ""},
		"another node":       {[]cluster.Member{local, other}, "https://10.0.0.2:7460/p"},
		"a dead node":        {[]cluster.Member{local, {API: other.API}}, ""},
		"a temporary node":   {[]cluster.Member{local, {API: other.API, Alive: true, Temporary: true}}, ""},
	} {
		s := &Sender{Peers: func() []cluster.Member { return c.members }}
		if got := s.link("/p"); got != c.want {
			t.Errorf("%s: link() = %q, want %q", name, got, c.want)
		}
	}
}

func TestNoticeLinksToItsJob(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		s := b.submitCopy("s3://from/")
		s.Peers = func() []cluster.Member { return []cluster.Member{{API: "10.0.0.1:7460", Alive: true}} }
		b.must(fsm.PauseJob{Job: "j", Nonce: jobNonce, Class: "auth", Reason: "denied"})
		if got, want := s.notice(t.Context(), b.mail(0)[0]).Link, "https://10.0.0.1:7460/jobs/j"; got != want {
			t.Errorf("notice() has the link %q, want %q", got, want)
		}
	})
}
