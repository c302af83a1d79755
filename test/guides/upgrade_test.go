//go:build integration && linux

package guides_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/binary"
)

// guideLevel is the feature level in the guide's example.
const guideLevel = 7

// TestUpgrade upgrades a node of the release that has the guide's level, rolls it back, and upgrades
// it again.
func TestUpgrade(t *testing.T) {
	r := newReader(t, "upgrade.md")
	previous, err := binary.Released(binary.Releases[guideLevel].Commit)
	must(t, err)
	bin := filepath.Join(r.root, "bin")
	r.replace("/usr/local/bin", bin)
	install := func(path string) string {
		return fmt.Sprintf("rm %[2]s/brigade && install -m 755 %[1]q %[2]s/brigade", path, bin)
	}
	r.run(install(previous) + fmt.Sprintf(" && ln -s %q brigade", program))
	r.write("/data/a.jpg", "a")
	node := r.createCluster("n1")
	// After ctl restart, the node is outside the shell's process group.
	t.Cleanup(func() { r.try("brigade node stop") })
	r.run(r.localize("brigade ctl add /data/ /backup/ --id photos && brigade ctl status photos --watch"))

	checkRuns := func(path string) {
		t.Helper()
		r.run(fmt.Sprintf(`cmp %q "/proc/$(cat %s/lock)/exe"`, path, node.data))
		r.run("brigade ctl run photos && brigade ctl status photos --watch")
	}
	level := func() int {
		var settings client.SettingList
		must(t, json.NewDecoder(strings.NewReader(r.run("brigade ctl set --json"))).Decode(&settings))
		return settings.FeatureLevel
	}
	r.follow(
		step{command: fmt.Sprint("max_level=", guideLevel)},
		step{command: "--machine", after: func(string) {
			checkRuns(program)
			for _, path := range []string{previous, program} {
				r.run(install(path) + " && brigade ctl restart")
				checkRuns(path)
			}
			if got := level(); got != guideLevel {
				t.Errorf("the level is %d after the upgrade, want %d", got, guideLevel)
			}
		}},
		step{command: "max_level=", after: func(string) {
			r.waitFor("the level to be raised", func() bool { return level() == fsm.MaxLevel })
		}},
	)
}
