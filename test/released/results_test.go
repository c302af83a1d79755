package released

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// checkResults checks the scenario results; see make/results.go. The recorded output has the repaired
// check and the excluded directory.
func (o *opened) checkResults() {
	o.withNodes(func(nodes []*Node) {
		n := nodes[0]
		o.shows(n)
		api, err := n.Client()
		o.must("", err)
		defer api.Close()

		recorded, err := os.ReadFile(filepath.Join(o.dir, "timeline.json"))
		o.must("", err)
		timeline, err := api.Timeline(o.t.Context(), "excluded")
		o.must("", err)
		shown, err := json.Marshal(timeline.Events)
		o.must("", err)
		if !holds(documents(o.t, string(shown))[0], documents(o.t, string(recorded))[0]) {
			o.t.Errorf("Timeline() = %s, want the events %s", shown, recorded)
		}

		_, err = api.Cancel(o.t.Context(), "ahead", "")
		o.must("", err)
		if got := n.Job("ahead").Objects["copied"]; got != 2 {
			o.t.Errorf("the canceled job has copied %d objects, want the 2 that it was ahead by", got)
		}
	})
}
