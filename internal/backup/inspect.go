package backup

import (
	"errors"
	"fmt"
	"os"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/snapshot"
)

// Values of Description.Kind.
const (
	KindSnapshot  = "snapshot"
	KindDirectory = "data directory"
)

// Description identifies the state in a snapshot file or a data directory.
type Description struct {
	Path string `json:"path"`
	Kind string `json:"kind"`
	snapshot.Header
	*snapshot.Trailer // nil for a data directory
}

// Inspect describes a snapshot file, or the data directory of a node that is not running. It needs
// no key and writes nothing.
func Inspect(path string) (*Description, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		summary, err := readFile(path, snapshot.Check)
		if err != nil {
			return nil, err
		}
		return &Description{Path: path, Kind: KindSnapshot, Header: summary.Header, Trailer: &summary.Trailer}, nil
	}
	machine := fsm.NewMachine()
	node, last, err := cluster.Inspect(path, machine)
	if errors.Is(err, cluster.ErrLocked) {
		return nil, fmt.Errorf("a node is running in %s: %w; stop it first, or run "+
			"%s and inspect that file", path, err, cmdline.New("ctl snapshot save", "FILE").With("--stale", "--data", path))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Description{Path: path, Kind: KindDirectory, Header: describe(machine, node, last)}, nil
}

// describe summarizes a state.
func describe(machine *fsm.Machine, node string, at cluster.Position) snapshot.Header {
	h := snapshot.Header{Node: node, Index: at.Index, Term: at.Term, Time: at.Time.UTC(), Jobs: []snapshot.Job{}}
	machine.Read(func(s *fsm.State) {
		h.Cluster, h.Level = s.ClusterID(), s.Level()
		for _, j := range s.Jobs() {
			h.Jobs = append(h.Jobs, snapshot.Job{
				ID: j.ID, State: string(j.ShownState()), Pass: j.Pass,
				Listed: j.Counts.Listed, Settled: j.Counts.Found(), Failed: j.Counts.Failed,
			})
		}
	})
	return h
}
