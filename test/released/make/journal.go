package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/test/released"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// The scenarios journal and imports-journal record the migration "noted", which was killed in its first
// pass. Its three uploads had taken effect but had no response, so only the journal knows that the job
// wrote those objects.

func localJournal(s *set) error {
	if err := s.withholdResponses(); err != nil {
		return err
	}
	p, err := s.program.Start(s.between("migrate", "noted", "--id", "noted", "--state-dir", "state")...)
	if err != nil {
		return err
	}
	defer p.Kill()
	if err := s.killWithJournal(p, "state/jobs/noted"); err != nil {
		return err
	}
	return s.addLocalStates()
}

func nodeJournal(s *set) error {
	if err := s.withholdResponses(); err != nil {
		return err
	}
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	if _, err := n.Ctl(0, s.between("add", "noted", "--id", "noted", "--set", "preset=migrate")...); err != nil {
		return err
	}
	s.states = [][]string{{"node"}}
	return s.killWithJournal(n.Process, "node")
}

// withholdResponses fills the source, and leaves the uploads of its objects without a response.
func (s *set) withholdResponses() error {
	objects := released.Originals("a", "b", "c")
	s.store.Meet(func(q s3op.Request) released.Trouble {
		return released.Trouble{Unanswered: q.Op == s3op.PutObject && objects[q.Key] != ""}
	})
	return s.fillSources("noted")
}

// killWithJournal kills a process once all uploads have taken effect, and checks that it has left a
// journal in a data directory.
func (s *set) killWithJournal(p *released.Process, data string) error {
	_, to := s.store.Buckets.Ends("noted")
	err := released.Eventually("all uploads have taken effect", func() bool {
		objects, _ := to.Read()
		return maps.Equal(objects, released.Originals("a", "b", "c"))
	})
	p.Kill()
	if err != nil {
		return fmt.Errorf("%w: %s", err, p.Output())
	}
	dir := filepath.Join(s.dir, data, "journal")
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, file := range files {
		if info, err := file.Info(); err == nil && info.Size() > 0 {
			return nil
		}
	}
	return fmt.Errorf("%s has no notes", dir)
}
