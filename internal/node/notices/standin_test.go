package notices

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

func TestStandsIn(t *testing.T) {
	crashed := func(second int64) peers.Node { return peers.Node{State: client.Dead, Since: time.Unix(second, 0)} }
	stopped := peers.Node{State: client.Dead, Stopped: true, Since: time.Unix(1000, 0)}
	var lowerWorkers []peers.Node
	for i := range maxStandIns {
		lowerWorkers = append(lowerWorkers, peers.Node{ID: fmt.Sprint(i), State: client.Alive, Temporary: true})
	}
	for name, test := range map[string]struct {
		others []peers.Node
		want   bool
	}{
		"the only permanent node has died":    {[]peers.Node{crashed(1000)}, true},
		"it was stopped":                      {[]peers.Node{stopped}, true},
		"the others were stopped":             {[]peers.Node{stopped, stopped, crashed(1001)}, true},
		"another died long before":            {[]peers.Node{crashed(1), crashed(1000)}, true},
		"another has left":                    {[]peers.Node{{State: client.Left, Since: stopped.Since}, crashed(1000)}, true},
		"a worker has died too":               {[]peers.Node{{State: client.Dead, Since: stopped.Since, Temporary: true}, crashed(1000)}, true},
		"a permanent node is alive":           {[]peers.Node{{State: client.Alive}, crashed(1000)}, false},
		"several vanish together":             {[]peers.Node{crashed(970), crashed(1000)}, false},
		"enough other workers have lower IDs": {append(lowerWorkers, crashed(1000)), false},
	} {
		nodes := append([]peers.Node{{ID: "self", State: client.Alive, Temporary: true}}, test.others...)
		if got := standsIn("self", nodes); got != test.want {
			t.Errorf("%s: standsIn() = %v, want %v", name, got, test.want)
		}
	}
}
