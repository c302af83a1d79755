package cluster

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/test/busy"
)

func TestOnlyTemporaryNodesVanish(t *testing.T) {
	long := planNow.Add(-time.Minute)
	for _, c := range []struct {
		m    Member
		want bool
	}{
		{Member{Temporary: true, Since: long}, true},
		{Member{Temporary: true, Since: planNow}, false},
		{Member{Temporary: true, Since: long, Alive: true}, false},
		{Member{Since: long}, false},
	} {
		if got := c.m.vanished(planNow, time.Minute); got != c.want {
			t.Errorf("vanished() = %v for %+v, want %v", got, c.m, c.want)
		}
	}
}

func TestTemporaryNodeHoldsNothingAndIsForgotten(t *testing.T) {
	busy.Parallel(t)
	c, permanent := startSpools(t, "a", "b")
	first := c.nodes[0]
	w := c.prepare("w", 0, first.GossipAddr())
	w.conf.Network.Temporary = true
	c.start(w)
	own := shareSpool(t, w)
	c.everybodySeesAll()
	var names [][32]byte
	for i := range 20 {
		name, err := []*testSpool{own, permanent[0]}[i%2].Put(deadline(t), fmt.Append(nil, i))
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, name)
	}
	wantCopies(t, permanent, names, 2)
	wantCopies(t, []*testSpool{own}, names, 0)
	c.voters(1, 2)

	roomFor(permanent[1], 0)
	if _, err := own.Put(deadline(t), []byte("one copy")); !errors.Is(err, spool.ErrNotStored) {
		t.Errorf("Put() with one of two permanent nodes full = %v, want ErrNotStored", err)
	}

	c.stop(w)
	eventually(t, "the temporary node is forgotten", func() bool {
		first.net.forgetVanished(time.Now().Add(first.net.conf.Timing.FailedVoter))
		return len(first.Members()) == 2
	})
}
