package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/released"
)

// workers records a cluster with an invitation for any number of temporary workers. The worker w1 has
// joined with it, has run a job, and has been killed.
func workers(s *set) error {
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
	token, err := s.program.Run(0, "node", "invite", "--worker", "--ttl", "365d", "--data", first.Data)
	if err != nil {
		return err
	}
	invitation := filepath.Join(s.dir, "invitation")
	if err := os.WriteFile(invitation, []byte(token), 0o600); err != nil {
		return err
	}
	worker, err := first.StartPeer(filepath.Join(s.dir, "w1"),
		"--invitation-file", invitation, "--worker", "--name", "w1", "--label", "pool=spot")
	if err != nil {
		return err
	}
	defer worker.Kill()
	if err := released.Ready(first, worker); err != nil {
		return err
	}
	s.states = [][]string{{"n1"}}
	err = errors.Join(
		s.add(first, "succeeded", "spot", source(10, 100), destination("spot"), "placement: {labels: [pool=spot]}"),
		wantWorker(first), s.keepAll(first, "spot"))
	worker.Kill()
	return errors.Join(err, stopAll(first))
}

// wantWorker checks that the cluster has a temporary worker, and one invitation that admits only those.
func wantWorker(n *released.Node) error {
	api, err := n.Client()
	if err != nil {
		return err
	}
	defer api.Close()
	list, listErr := api.Invitations(context.Background())
	machines, machinesErr := api.Machines(context.Background())
	if err := errors.Join(listErr, machinesErr); err != nil {
		return err
	}
	if len(list.Invitations) != 1 || !list.Invitations[0].Worker {
		return fmt.Errorf("the invitations are %+v, want one for workers", list.Invitations)
	}
	if !slices.ContainsFunc(machines.Nodes, func(m client.Machine) bool { return m.Temporary }) {
		return fmt.Errorf("the nodes are %+v, want a temporary worker", machines.Nodes)
	}
	return nil
}
