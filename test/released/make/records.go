package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/released"
)

// localRecords records a state directory whose record of destinations knows more than the jobs' own
// states do. Each name stands for a pair of buckets:
//
//	switched  a finished migration, to whose destination a sync from the source of "earlier" wrote first
//	released  a finished migration whose destination has been released
//	partly    the same, but only the key "a" has been released
//	pruned    a move whose state has been pruned
//	freed     a move whose objects have been released
//	archive   a finished migration of objects that had been moved from the source of "inbox"
//	proven    a migration after two passes, with evidence in several segments
//
// Applications have changed the destinations of the first three.
func localRecords(s *set) error {
	for _, job := range []string{"earlier", "switched", "released", "partly", "pruned", "freed", "inbox"} {
		from, _ := s.store.Buckets.Ends(job)
		if err := from.Put(longAgo, released.Originals("a", "b", "c")); err != nil {
			return err
		}
	}
	return errors.Join(s.recordSwitches(), s.recordMoves(), s.recordEvidence(), s.addLocalStates())
}

// local runs a command with the recorded state directory. It must succeed.
func (s *set) local(args ...string) error {
	_, err := s.program.Run(0, append(args, "--state-dir", "state")...)
	return err
}

func (s *set) finishMigration(job string) error {
	return s.local(s.between("migrate", job, "--final", "-o", job+".html")...)
}

func (s *set) recordSwitches() error {
	earlier, _ := s.store.Buckets.Ends("earlier")
	_, switched := s.store.Buckets.Ends("switched")
	err := s.local("sync", earlier.URL(""), switched.URL(""), "--yes", "--set", "delete.max_share=100%")
	for _, job := range []string{"switched", "released", "partly"} {
		_, to := s.store.Buckets.Ends(job)
		err = errors.Join(err, s.finishMigration(job), useDestination(to))
	}
	return errors.Join(err, s.releaseDestination("released"), s.releaseDestination("partly", "--path", "a"))
}

func (s *set) recordMoves() error {
	inbox, _ := s.store.Buckets.Ends("inbox")
	archive, _ := s.store.Buckets.Ends("archive")
	return errors.Join(
		s.local(s.between("move", "pruned", "--id", "pruned")...), s.local("state", "prune", "pruned"),
		s.local(s.between("move", "freed")...), s.releaseDestination("freed", "--moved"),
		s.local("move", inbox.URL(""), archive.URL(""), "--yes"), s.finishMigration("archive"),
	)
}

// recordEvidence adds objects before each pass. Listings cannot prove that their copies are equal.
func (s *set) recordEvidence() (err error) {
	from, _ := s.store.Buckets.Ends("proven")
	for _, keys := range released.ProvenKeys {
		for _, key := range keys {
			err = errors.Join(err, from.Put(longAgo, released.Originals(key)), from.HideChecksums(key))
		}
		err = errors.Join(err, s.local(s.between("migrate", "proven", "--id", "proven", "--set", "task.objects=2")...))
	}
	return err
}

func (s *set) releaseDestination(job string, flags ...string) error {
	out, err := s.program.Run(0, "ctl", "destinations", "--state-dir", "state", "--json")
	if err != nil {
		return err
	}
	var list client.DestinationList
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return err
	}
	_, to := s.store.Buckets.Ends(job)
	for _, d := range list.Destinations {
		if strings.Contains(d.Path, to.Name) {
			return s.local(append([]string{"ctl", "destinations", "release", d.ID, "--yes"}, flags...)...)
		}
	}
	return fmt.Errorf("bucket %s has no record: %s", to.Name, out)
}
