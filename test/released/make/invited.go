package main

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// invited records a cluster whose node n2 has joined by invitation, and has saved its key and its
// options. The invitation admits one more node. Two alerts are open: the job broken has failed, and
// n2 has been killed.
func invited(s *set) error {
	if _, err := s.program.Run(0, "keygen", filepath.Join(s.dir, "cluster.key")); err != nil {
		return err
	}
	nodes, err := s.program.Cluster(s.dir, "n1")
	for _, n := range nodes {
		defer n.Kill()
	}
	if err != nil {
		return err
	}
	first := nodes[0]
	token, err := s.program.Run(0, "node", "invite", "--uses", "2", "--ttl", "365d", "--data", first.Data)
	if err != nil {
		return err
	}
	invitation := filepath.Join(s.dir, "invitation")
	if err := os.WriteFile(invitation, []byte(token), 0o600); err != nil {
		return err
	}
	second, err := first.StartPeer(filepath.Join(s.dir, "n2"),
		"--invitation-file", invitation, "--name", "second", "--label", "site=cellar")
	if err != nil {
		return err
	}
	defer second.Kill()
	if err := released.Ready(first, second); err != nil {
		return err
	}
	s.states = [][]string{{"n1"}}
	return errors.Join(s.raiseAlerts(first, second), stopAll(first))
}

// raiseAlerts fails a job and kills the second node, and waits until both have been reported.
func (s *set) raiseAlerts(first, second *released.Node) error {
	if _, err := first.Ctl(0, "set", "notify.node_dead=5s", "notify.severity=info"); err != nil {
		return err
	}
	hook, err := first.StartWebhook()
	if err != nil {
		return err
	}
	s.store.Meet(func(q s3op.Request) released.Trouble {
		return released.Trouble{Refuse: q.Op == s3op.PutObject && q.Key == "broken/k000000007"}
	})
	err = s.add(first, "failed", "broken", source(10, 100), destination("broken"))
	_, jobErr := hook.Await("job-failed", "broken")
	second.Kill()
	_, nodeErr := hook.Await("node-dead", "")
	return errors.Join(err, jobErr, nodeErr, hook.Close())
}
