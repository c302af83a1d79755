package deploy

import (
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
)

func TestOnlyOtherRunningOldNodesPreventAnUpgrade(t *testing.T) {
	for _, c := range []struct {
		other client.Machine
		want  bool
	}{
		{client.Machine{State: client.Alive, Version: "0.9.0"}, true},
		{client.Machine{State: client.Draining, Version: "0.9.0"}, true},
		{client.Machine{State: client.Suspect, Version: "0.9.0"}, true},
		{client.Machine{State: client.Dead, Version: "0.9.0"}, false},
		{client.Machine{State: client.Stopped, Version: "0.9.0"}, false},
		{client.Machine{State: client.Left, Version: "0.9.0"}, false},
		{client.Machine{State: client.Alive, Version: buildinfo.Previous}, false},
	} {
		c.other.ID = "other"
		self := client.Machine{ID: "self", State: client.Alive, Version: "0.9.0"}
		r := &Rollout{oldNodes: oldNodesIn([]client.Machine{self, c.other})}
		if err := r.checkNoOtherOldNodes(&host{nodeID: self.ID}); (err != nil) != c.want {
			t.Errorf("beside a node that is %s with %s, checkNoOtherOldNodes() = %v, want an error: %v", c.other.State, c.other.Version, err, c.want)
		}
	}
}
