package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// The scenarios guards and imports-guards record the state that keeps later jobs from destroying data,
// on a node and in a state directory. Both have these jobs, each with its own pair of buckets:
//
//	unfinished  a migration before its last pass, whose source has changed since
//	finished    a migration after its cutover, whose destination applications have changed since
//	damaged     a migration with a corrupt copy, which a check has found
//	pending     a sync from the wrong source, whose deletions exceeded the limit
//	moved       a finished move
//	killed      a move that was killed with an object at each of its steps; see killedSteps
//	late        a move that was killed while its only upload was on its way
//	expiring    a move that was killed while its only delete request was on its way
//
// They use no directories, because a job recognizes those by path, inode and machine.

// longAgo is the age of the objects that exist before the jobs do. Jobs spare new objects.
const longAgo = time.Hour

// step is the request at which a move stops for one object.
type step struct {
	op      s3op.Operation
	trouble released.Trouble
}

// killedSteps holds the step of each object of the killed moves, by job and key. In 0.7.0, an upload
// leaves an intent, and a deletion leaves a claim. The object "done" is moved completely.
var killedSteps = map[string]map[string]step{
	"killed": {
		"done":      {},
		"uploading": {s3op.PutObject, released.Trouble{Held: true}},
		"uploaded":  {s3op.PutObject, released.Trouble{Unanswered: true}},
		"deleting":  {s3op.DeleteObject, released.Trouble{Held: true}},
		"deleted":   {s3op.DeleteObject, released.Trouble{Unanswered: true}},
	},
	"late":                {"uploading": {s3op.PutObject, released.Trouble{Held: true}}},
	released.ExpiringMove: {"deleting": {s3op.DeleteObject, released.Trouble{Held: true}}},
}

// fillBuckets writes the objects that exist before the jobs, and sets the faults of the killed moves.
func (s *set) fillBuckets() (err error) {
	for _, job := range []string{"unfinished", "finished", "damaged", "pending", "moved"} {
		from, _ := s.store.Buckets.Ends(job)
		err = errors.Join(err, from.Put(longAgo, released.Originals("a", "b", "c")))
	}
	damaged, _ := s.store.Buckets.Ends("damaged")
	_, pending := s.store.Buckets.Ends("pending")
	err = errors.Join(err, damaged.HideChecksums("b"), pending.Put(longAgo, released.Originals("precious")))
	for job, steps := range killedSteps {
		from, _ := s.store.Buckets.Ends(job)
		for key := range steps {
			err = errors.Join(err, from.Put(longAgo, released.Originals(key)))
		}
	}
	s.store.Meet(func(q s3op.Request) released.Trouble {
		job, _, _ := strings.Cut(q.Bucket, "-")
		if step := killedSteps[job][q.Key]; step.op == q.Op {
			return step.trouble
		}
		return released.Trouble{}
	})
	return err
}

// between returns the arguments of a command from the source of a job to its destination.
func (s *set) between(command, job string, flags ...string) []string {
	from, to := s.store.Buckets.Ends(job)
	return append([]string{command, from.URL(""), to.URL(""), "--yes"}, flags...)
}

func (s *set) corruptCopy() error {
	_, to := s.store.Buckets.Ends("damaged")
	return to.Corrupt("b")
}

// useBuckets makes the changes of applications: at the source of the unfinished migration, and at the
// destination of the finished one.
func (s *set) useBuckets() error {
	from, _ := s.store.Buckets.Ends("unfinished")
	_, to := s.store.Buckets.Ends("finished")
	return errors.Join(from.Put(0, released.Objects{"a": "edited", "d": "added"}), useDestination(to))
}

// useDestination edits, adds and deletes an object, as applications do after a switch.
func useDestination(to released.Bucket) error {
	return errors.Join(to.Put(0, released.Objects{"a": "edited", "d": "added"}), to.Delete("b"))
}

// awaitKilledSteps waits until every object of the killed moves has reached its step, and checks that
// the moves have written their temporary objects.
func (s *set) awaitKilledSteps() error {
	const stopped = 6 // objects in killedSteps, other than "done"
	from, _ := s.store.Buckets.Ends("killed")
	err := released.Eventually("the moves have reached their steps", func() bool {
		left, _ := from.Read()
		return s.store.Held() == stopped && left["done"] == ""
	})
	if err != nil {
		return fmt.Errorf("%w: %d requests are held", err, s.store.Held())
	}
	// Each intent is one object. A claim is two, because the destination ignores conditions.
	temporaries := map[string]int{"killed": 6, "late": 1, released.ExpiringMove: 2}
	if s.release.format > 4 { // Since 0.8.0, a move writes only a marker, before its first deletion.
		temporaries = map[string]int{"killed": 1, released.ExpiringMove: 1}
	}
	for job, want := range temporaries {
		_, to := s.store.Buckets.Ends(job)
		err = errors.Join(err, released.Eventually(fmt.Sprintf("%s has %d temporary objects", to.Name, want), func() bool {
			_, temporary := to.Read()
			return len(temporary) == want
		}))
	}
	return err
}

// localGuards records the jobs as local commands with one state directory.
func localGuards(s *set) error {
	if err := s.fillBuckets(); err != nil {
		return err
	}
	line := func(command, job string, flags ...string) []string {
		return s.between(command, job, append(flags, "--state-dir", "state")...)
	}
	run := func(code int, command, job string, flags ...string) error {
		_, err := s.program.Run(code, line(command, job, flags...)...)
		return err
	}
	err := errors.Join(
		run(0, "migrate", "unfinished"),
		run(0, "migrate", "finished"), run(0, "migrate", "finished", "--final", "-o", "finished.html"),
		run(0, "migrate", "damaged", "--id", "damaged"), s.corruptCopy(),
		run(4, "check", "damaged", "--verify", "reread"), s.local("ctl", "report", "damaged", "-o", "damaged.html"),
		run(3, "sync", "pending", "--set", "delete.max_share=50%"),
		run(0, "move", "moved"),
		s.useBuckets(),
	)
	if err != nil {
		return err
	}
	var moves []*released.Process
	for job := range killedSteps {
		p, err := s.program.Start(line("move", job, "--set", "task.objects=1")...)
		if err != nil {
			return err
		}
		defer p.Kill()
		moves = append(moves, p)
	}
	if err := s.awaitKilledSteps(); err != nil {
		return err
	}
	for _, p := range moves {
		p.Kill()
	}
	return s.addLocalStates()
}

// addLocalStates adds the state of every local job to those that are hashed.
func (s *set) addLocalStates() error {
	jobs, err := os.ReadDir(filepath.Join(s.dir, "state", "jobs"))
	for _, job := range jobs {
		if job.IsDir() { // The others are the jobs' keys.
			s.states = append(s.states, []string{"state/jobs/" + job.Name()})
		}
	}
	return err
}

// nodeGuards records the jobs on a single node, which is then killed. The job pending is removed, so
// that only the record of its destination remains.
func nodeGuards(s *set) error {
	if err := s.fillBuckets(); err != nil {
		return err
	}
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	ctl := func(code int, args ...string) error {
		_, err := n.Ctl(code, args...)
		return err
	}
	add := func(job string, flags ...string) error {
		return ctl(0, s.between("add", job, slices.Concat(flags, []string{"--id", job})...)...)
	}
	migrate := func(job string) error {
		return errors.Join(add(job, "--set", "preset=migrate", "--set", "watch.source=webhook"),
			ctl(0, "cutover", job, "--step", "wait"))
	}
	err = errors.Join(
		migrate("unfinished"),
		migrate("finished"), ctl(0, "cutover", "finished", "--step", "stopped", "--strict"),
		ctl(0, "cutover", "finished", "--step", "switched", "-o", "finished.html"),
		add("damaged", "--set", "preset=migrate"), n.Reaches("damaged", "succeeded"), s.corruptCopy(), checkCopies(n),
		add("pending", "--set", "delete.mode=apply", "--set", "delete.max_share=50%"),
		n.Reaches("pending", "failed"), ctl(0, "rm", "pending"),
		ctl(0, "set", "allow_move=on"), add("moved", "--move"), n.Reaches("moved", "succeeded"),
		s.useBuckets(),
	)
	for job := range killedSteps {
		err = errors.Join(err, add(job, "--move", "--set", "task.objects=1"))
	}
	if err != nil {
		return err
	}
	s.states = [][]string{{"node"}}
	return errors.Join(s.awaitKilledSteps(), s.keepAll(n, "finished", "damaged", "check", "moved"),
		s.keep(n, "destinations", "destinations"))
}

// checkCopies runs the verify job check, which finds the corrupt copy of the job damaged.
func checkCopies(n *released.Node) error {
	api, err := n.Client()
	if err != nil {
		return err
	}
	defer api.Close()
	check := client.DerivedJob{ID: "check", Verify: "reread"}
	if _, err := api.Derive(context.Background(), "damaged", check); err != nil {
		return err
	}
	return n.Reaches("check", "failed")
}
