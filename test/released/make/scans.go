package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// scans records a node that was killed while the scan of the job "split" was divided into pieces, one
// of which had settled some keys. The job copies one key in a thousand.
//
// The source is a bucket, because no other machine could resume a job that reads a directory. The
// pieces of a directory's scan are stored in the same form.
func scans(s *set) error {
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	s.store.Meet(func(q s3op.Request) released.Trouble {
		if q.Query.Has("continuation-token") { // Only a slow scan is worth splitting.
			time.Sleep(time.Second)
		}
		return released.Trouble{}
	})
	err = s.add(n, "running", "split", source(released.SplitKeys, 10), destination("split"),
		`filter: {include: ["*000"]}`)
	if err != nil {
		return err
	}
	api, err := n.Client()
	if err != nil {
		return err
	}
	defer api.Close()
	err = released.Eventually("the scan is split, and has settled keys", func() bool {
		return countScans(api, n.Machines().Leader) > 1 && n.Job("split").Objects["listed"] > 0
	})
	job := n.Job("split")
	n.Kill()
	if err == nil && job.ListingDone {
		err = fmt.Errorf("the job is %+v, want an unfinished listing", job)
	}
	s.states = [][]string{{"node"}}
	return err
}

// countScans returns the number of scans that a node holds, or 0 if it does not respond.
func countScans(api *client.Client, node string) int {
	held, err := api.MachineTasks(context.Background(), node)
	if err != nil {
		return 0
	}
	return len(slices.DeleteFunc(held.Tasks, func(t client.HeldTask) bool { return t.Kind != fsm.ScanTask }))
}
