package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/released"
)

// The scenarios protection and imports-protection leave a record of destinations with two addresses of
// one server, on a node and in a state directory. These jobs write through the remote nas:
//
//	switched  a migration that finished at the first address
//	before    a move to the first address
//	after     a move to the second address, after the remote was edited
//
// Only the state directory has these pairs of buckets:
//
//	exempt    a finished migration, from whose switch an earlier sync from "feeder" has been released
//	returned  a move whose object "a" was copied back, and then found on both sides by a sync
//
// Only the node has these migrations:
//
//	strict  one with delete.strict, after its first pass
//	empty   one with migration.allow_empty
//
// Applications have changed the destinations of switched and exempt.

func localProtection(s *set) error {
	s.program.Env = append(s.program.Env, "XDG_CONFIG_HOME="+filepath.Join(s.release.work, "config"))
	_, switched := s.store.Buckets.Ends("switched")
	err := errors.Join(
		s.fillSources("switched", "before", "after", "exempt", "feeder", "returned"),
		s.setRemote([]string{"remote", "add"}, switched),
		s.local(s.toRemote("migrate", "switched", "--final", "-o", "switched.html")...), useDestination(switched),
		s.local(s.toRemote("move", "before")...),
		s.setRemote([]string{"remote", "edit"}, switched.AtSecondAddress()),
		s.local(s.toRemote("move", "after")...),
		s.recordExemptJob(), s.recordReturnedObject(),
	)
	if err != nil {
		return err
	}
	out, err := s.program.Run(0, "ctl", "destinations", "--state-dir", "state", "--json")
	if err != nil {
		return err
	}
	if !strings.Contains(out, `"released_jobs"`) {
		return fmt.Errorf("the record has no released job: %s", out)
	}
	return errors.Join(s.wantTwoAddresses(out), s.addLocalStates())
}

func (s *set) recordExemptJob() error {
	feeder, _ := s.store.Buckets.Ends("feeder")
	_, to := s.store.Buckets.Ends("exempt")
	return errors.Join(
		s.local("sync", feeder.URL(""), to.URL(""), "--yes", "--id", "feeder", "--set", "delete.max_share=100%"),
		s.finishMigration("exempt"), useDestination(to), s.releaseDestination("exempt", "--job", "feeder"),
	)
}

func (s *set) recordReturnedObject() error {
	from, _ := s.store.Buckets.Ends("returned")
	return errors.Join(
		s.local(s.between("move", "returned")...), from.Put(0, released.Originals("a")),
		s.local(s.between("sync", "returned", "--set", "delete.max_share=100%")...),
	)
}

func nodeProtection(s *set) error {
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	ctl := func(args ...string) error {
		_, err := n.Ctl(0, args...)
		return err
	}
	// The jobs are removed, so that only the record protects their destinations.
	move := func(job string) error {
		err := ctl(s.toRemote("add", job, "--id", job, "--move")...)
		return errors.Join(err, n.Reaches(job, "succeeded"), ctl("rm", job))
	}
	migrate := func(job, key string) error {
		err := ctl(s.between("add", job, "--id", job, "--set", "preset=migrate", "--set", key+"=true")...)
		return errors.Join(err, n.Reaches(job, "succeeded"))
	}
	_, switched := s.store.Buckets.Ends("switched")
	err = errors.Join(
		s.fillSources("switched", "before", "after", "strict"), ctl("set", "allow_move=on"),
		s.setRemote([]string{"ctl", "--data", n.Data, "remote", "add"}, switched),
		ctl(s.toRemote("add", "switched", "--id", "switched", "--set", "preset=migrate")...),
		n.Reaches("switched", "succeeded"), ctl("cutover", "switched", "--step", "stopped"),
		ctl("cutover", "switched", "--step", "switched", "-o", "switched.html"),
		ctl("rm", "switched"), useDestination(switched),
		move("before"),
		s.setRemote([]string{"ctl", "--data", n.Data, "remote", "edit"}, switched.AtSecondAddress()),
		move("after"),
		migrate("strict", "delete.strict"), migrate("empty", "migration.allow_empty"),
	)
	if err != nil {
		return err
	}
	out, err := n.Ctl(0, "destinations", "--json")
	if err != nil {
		return err
	}
	s.states = [][]string{{"node"}}
	return errors.Join(s.wantTwoAddresses(out), s.keepAll(n, "strict", "empty"),
		s.keep(n, "destinations", "destinations"), stopAll(n))
}

// setRemote runs a command that adds or edits the remote nas, so that it points at a bucket's address.
func (s *set) setRemote(command []string, at released.Bucket) error {
	_, err := s.program.Run(0, append(command, "nas", "--endpoint", at.Endpoint(), "--region", "eu-1",
		"--option", "path_style=true", "--access-key", "writer", "--secret-key", "env:BRIGADE_DST_SECRET_KEY")...)
	return err
}

// toRemote is like between, but reaches the destination through the remote nas.
func (s *set) toRemote(command, job string, flags ...string) []string {
	from, to := s.store.Buckets.Ends(job)
	return append([]string{command, from.URL(""), "nas:" + to.Name, "--yes"}, flags...)
}

// wantTwoAddresses checks that the output of ctl destinations protects each destination of the remote twice.
func (s *set) wantTwoAddresses(out string) error {
	var list client.DestinationList
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return err
	}
	for _, job := range []string{"switched", "before", "after"} {
		_, to := s.store.Buckets.Ends(job)
		addresses := 0
		for _, d := range list.Destinations {
			moved := slices.ContainsFunc(d.Writers, func(w client.Writer) bool { return w.Moved })
			protected := moved || d.ProtectedSince != nil
			if protected && strings.Contains(d.Path, to.Name) {
				addresses++
			}
		}
		if addresses != 2 {
			return fmt.Errorf("bucket %s is protected at %d addresses, want 2: %s", to.Name, addresses, out)
		}
	}
	return nil
}
