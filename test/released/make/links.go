package main

import (
	"errors"
	"path/filepath"

	"github.com/bucketbrigade/brigade/test/released"
)

// The scenarios links and imports-links record the job "links". It has read a table of URLs that need
// a secret header, and has found one dead link.

// nodeLinks records the job as failed, with limits per host.
func nodeLinks(s *set) error {
	if err := s.writeLinks(); err != nil {
		return err
	}
	n, err := s.program.Alone(filepath.Join(s.dir, "node"))
	if err != nil {
		return err
	}
	defer n.Kill()
	add := []string{"add", "--set", "limits.host_connections=2", "--set", "limits.host_requests=100"}
	if _, err := n.Ctl(0, append(add, s.store.Buckets.LinksArgs()...)...); err != nil {
		return err
	}
	s.states = [][]string{{"node"}}
	return errors.Join(n.Reaches("links", "failed"), s.keepAll(n, "links"), stopAll(n))
}

// localLinks records the job after a command that accepted the dead link.
func localLinks(s *set) error {
	accept := []string{"copy", "--set", "filter.keys_required=false"}
	return errors.Join(s.writeLinks(), s.local(append(accept, s.store.Buckets.LinksArgs()...)...), s.addLocalStates())
}

func (s *set) writeLinks() error {
	from, _ := s.store.Buckets.Ends("links")
	return errors.Join(s.fillSources("links"), from.Put(longAgo, released.Objects{"links.csv": released.LinkTable}))
}
