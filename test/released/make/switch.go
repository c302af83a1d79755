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

// The scenarios switch and imports-switch record migrations whose commands were killed after they had
// stored the decision to switch through a gate, and before they knew the gate's response. The jobs are
// alike, so that a test can give each another response.
var gatedJobs = []string{"switched", "lapsed"}

// killAfterDecision runs a command with a broken gate, and kills it at the step switch.
func (s *set) killAfterDecision(args ...string) error {
	gate, err := released.NewGate(s.release.work, released.GateBroken)
	if err != nil {
		return err
	}
	p, err := s.program.Start(slices.Concat(args, gate.Flags())...)
	if err != nil {
		return err
	}
	err = released.Eventually("the step switch begins", func() bool { return slices.Contains(gate.Steps(), "switch") })
	p.Kill()
	if err != nil {
		return fmt.Errorf("%w: %s", err, p.Output())
	}
	return nil
}

// fillSources writes the objects a, b and c to the source of each job.
func (s *set) fillSources(jobs ...string) (err error) {
	for _, job := range jobs {
		from, _ := s.store.Buckets.Ends(job)
		err = errors.Join(err, from.Put(longAgo, released.Originals("a", "b", "c")))
	}
	return err
}

func localSwitch(s *set) error {
	if err := s.fillSources(gatedJobs...); err != nil {
		return err
	}
	for _, job := range gatedJobs {
		if err := s.killAfterDecision(released.GatedMigration(job, "state")...); err != nil {
			return err
		}
		if err := s.wantLocalDecision(job); err != nil {
			return err
		}
	}
	return s.addLocalStates()
}

// wantLocalDecision checks that the job refuses to run without a gate, as it does only while a decision
// is unsettled. It uses a copy of the state, so that the recorded one stays as the kill has left it.
func (s *set) wantLocalDecision(job string) error {
	state := filepath.Join(s.release.work, "state-of-"+job)
	if _, err := output("cp", "-a", filepath.Join(s.dir, "state"), state); err != nil {
		return err
	}
	_, err := s.program.Run(2, released.GatedMigration(job, state)...)
	return errors.Join(err, os.RemoveAll(state))
}

func nodeSwitch(s *set) error {
	if err := s.fillSources(gatedJobs...); err != nil {
		return err
	}
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	for _, job := range gatedJobs {
		from, to := released.GatedURLs(job)
		if _, err := n.Ctl(0, "add", from, to, "--id", job, "--set", "preset=migrate", "--watch", "--yes"); err != nil {
			return err
		}
		if err := s.killAfterDecision("ctl", "cutover", job, "--data", n.Data); err != nil {
			return err
		}
		if err := wantDecision(n, job); err != nil {
			return err
		}
	}
	s.states = [][]string{{"node"}}
	return stopAll(n)
}

// wantDecision checks that a job has a decision to switch that the gate has not confirmed.
func wantDecision(n *released.Node, job string) error {
	api, err := n.Client()
	if err != nil {
		return err
	}
	defer api.Close()
	j, err := api.Job(context.Background(), job)
	if err != nil {
		return err
	}
	if j.Watch.Stage() != client.CutoverReady || j.Watch.Cutover.GateAttempt == "" {
		return fmt.Errorf("job %s has the cutover %+v, want a stored decision", job, j.Watch.Cutover)
	}
	return nil
}
