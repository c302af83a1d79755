package main

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// results records a node whose jobs have results beyond their counts:
//
//	damaged   a copy job with a corrupt copy, which the job check has found and the job repair has replaced
//	excluded  a copy whose pattern excludes a directory that has copies, with two passes in its timeline
//	ahead     a copy that was paused while its first key was in flight, after it had copied the later ones
func results(s *set) error {
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	api, err := n.Client()
	if err != nil {
		return err
	}
	defer api.Close()
	s.states = [][]string{{"node"}}
	return errors.Join(
		s.fillSources("damaged", "excluded", "ahead"),
		s.recordRepair(n, api), s.recordExcludedCopies(n, api), s.recordAhead(n),
		s.keepAll(n, "damaged", "check", "repair", "excluded"), stopAll(n),
	)
}

// submit adds a job between its own pair of buckets.
func (s *set) submit(n *released.Node, job string, flags ...string) error {
	_, err := n.Ctl(0, s.between("add", job, append(flags, "--id", job)...)...)
	return err
}

func (s *set) recordRepair(n *released.Node, api *client.Client) error {
	from, _ := s.store.Buckets.Ends("damaged")
	err := errors.Join(from.HideChecksums("b"), s.submit(n, "damaged"),
		n.Reaches("damaged", "succeeded"), s.corruptCopy(), checkCopies(n))
	if err != nil {
		return err
	}
	if _, err := api.Derive(context.Background(), "damaged", client.DerivedJob{ID: "repair", Repair: "check"}); err != nil {
		return err
	}
	return n.Reaches("repair", "succeeded")
}

func (s *set) recordExcludedCopies(n *released.Node, api *client.Client) error {
	from, to := s.store.Buckets.Ends("excluded")
	err := errors.Join(from.Put(longAgo, released.Originals("tmpl/old", "tmpl/new")),
		to.Put(longAgo, released.Originals("tmpl/old")),
		s.submit(n, "excluded", "--exclude", "tmp*"), n.Reaches("excluded", "succeeded"))
	if err != nil {
		return err
	}
	if _, err := n.Ctl(0, "run", "excluded"); err != nil {
		return err
	}
	err = released.Eventually("the second pass has succeeded", func() bool {
		job := n.Job("excluded")
		return job.Pass == 2 && job.State == "succeeded"
	})
	if err != nil {
		return err
	}
	timeline, err := api.Timeline(context.Background(), "excluded")
	if err != nil {
		return err
	}
	text, err := json.Marshal(timeline.Events)
	return errors.Join(err, os.WriteFile(filepath.Join(s.dir, "timeline.json"), text, 0o644))
}

func (s *set) recordAhead(n *released.Node) error {
	_, to := s.store.Buckets.Ends("ahead")
	s.store.Meet(func(q s3op.Request) released.Trouble {
		return released.Trouble{Held: q.Op == s3op.PutObject && q.Bucket == to.Name && q.Key == "a"}
	})
	err := errors.Join(s.submit(n, "ahead"), released.Eventually("the later keys are copied", func() bool {
		objects, _ := to.Read()
		return maps.Equal(objects, released.Originals("b", "c"))
	}))
	if err != nil {
		return err
	}
	_, err = n.Ctl(0, "pause", "ahead")
	return errors.Join(err, n.Reaches("ahead", "paused"))
}
