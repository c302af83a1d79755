package importer

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/moved"
)

// moverName is the name of an empty file in the state directory of each job that has been a move,
// so that other jobs need to read only those states.
const moverName = "moves"

// accountForMoves marks the state of a move, and makes other jobs aware of the objects that the
// jobs in the same state directory have moved.
func (im *Importer) accountForMoves(ctx context.Context, o *job.Opened) error {
	if o.Spec.Move.Enabled {
		if err := os.WriteFile(filepath.Join(im.paths.dir, moverName), nil, 0o600); err != nil {
			return err
		}
	}
	if !moved.Concerns(o.Work) {
		return nil
	}
	jobs := filepath.Dir(im.paths.dir)
	entries, err := os.ReadDir(jobs)
	if err != nil {
		return err
	}
	var movers []moved.Mover
	for _, e := range entries {
		if _, err := os.Stat(filepath.Join(jobs, e.Name(), moverName)); err != nil {
			continue
		}
		s, err := Peek(im.env, im.opts.StateDir, e.Name())
		if errors.Is(err, job.ErrNoState) {
			continue
		}
		if err != nil {
			return err
		}
		s.Machine.Read(func(state *fsm.State) { movers = append(movers, moved.MoversIn(state, s.Spool, o.Preflight.Ends)...) })
	}
	return moved.Account(ctx, o.Work, movers)
}
