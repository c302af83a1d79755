//go:build integration && nightly && linux

package applications

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/test/driver"
)

// submitMigration is a cluster's equivalent of brigade migrate --users.
const submitMigration = "brigade ctl add old: new: --set preset=migrate --set migration.users=true --id server --yes"

// startCluster starts three nodes that have the remotes old and new, and points the operator at them.
func (s *site) startCluster() {
	s.operator.run("brigade keygen cluster.key")
	nodes := make([]driver.Ports, 3)
	for i := range nodes {
		var err error
		nodes[i], err = driver.ReservePorts()
		must(s.t, err)
	}
	program := driver.Program{Path: brigade, Dir: s.operator.dir, Env: s.operator.env}
	for i, node := range nodes {
		data := filepath.Join(s.operator.dir, fmt.Sprint("node", i))
		args := slices.Concat(node.NodeArgs(data), driver.ClusterArgs("cluster.key", len(nodes), nodes))
		process, err := driver.StartLogged(program.Command(s.t.Context(), args...), data+".log")
		must(s.t, err)
		s.t.Cleanup(func() {
			process.Kill()
			if s.t.Failed() {
				log, _ := os.ReadFile(data + ".log")
				s.t.Logf("the log of node %d ends with:\n%s", i, log[max(0, len(log)-2000):])
			}
		})
	}
	s.operator = s.operator.with("BRIGADE_DATA=node0", "BRIGADE_ADDR="+nodes[0].Addr())
	s.operator.run(`ready='.leader != "" and (.stale | not) and (.nodes | length) == 3'
until brigade ctl status --machine --json 2>/dev/null | jq -e "$ready" >/dev/null; do sleep 0.5; done
brigade ctl remote add old --endpoint "$OLD_ENDPOINT" --access-key "$OLD_ACCESS_KEY" --secret-key - <<<"$OLD_SECRET_KEY"
brigade ctl remote add new --endpoint "$NEW_ENDPOINT" --access-key "$NEW_ACCESS_KEY" --secret-key - <<<"$NEW_SECRET_KEY"`)
}
