package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/fsutil"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/moved"
	"github.com/bucketbrigade/brigade/transfer"
)

// moverName is the name of a file in the state directory of each job that has been a move. Each
// line holds one fsm.Ends of the job as JSON, so that other jobs need to read only the states that
// concern them.
const moverName = "moves"

// findMoves returns the ends of the moves in the state directory, by job ID.
func (im *Importer) findMoves() (map[string][]*fsm.Ends, error) {
	jobs := filepath.Dir(im.paths.dir)
	entries, err := os.ReadDir(jobs)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	moves := map[string][]*fsm.Ends{}
	for _, e := range entries {
		text, _ := os.ReadFile(filepath.Join(jobs, e.Name(), moverName)) // Most jobs have none.
		for line := range bytes.Lines(text) {
			if ends := new(fsm.Ends); json.Unmarshal(line, ends) == nil {
				moves[e.Name()] = append(moves[e.Name()], ends)
			}
		}
	}
	return moves, err
}

// announceMove records the ends of a move, and fails if an opposite move is running. Each move
// writes before it reads, so at least one of two sees the other.
func (im *Importer) announceMove(ends *fsm.Ends) error {
	line, err := json.Marshal(&fsm.Ends{Source: ends.Source, Destination: ends.Destination})
	if err != nil {
		return err
	}
	path := filepath.Join(im.paths.dir, moverName)
	if text, _ := os.ReadFile(path); !bytes.Contains(text, line) {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(f, "\n%s\n", line) // The first newline ends a line that a crash has cut.
		if err := errors.Join(err, f.Sync(), f.Close(), fsutil.SyncDir(im.paths.dir)); err != nil {
			return err
		}
	}
	others, err := im.findMoves()
	delete(others, filepath.Base(im.paths.dir))
	if err != nil || moved.Opposite(ends, others) == "" { // Testing a lock disturbs a job that is starting.
		return err
	}
	maps.DeleteFunc(others, func(id string, _ []*fsm.Ends) bool { return !isLocked(filepath.Join(filepath.Dir(im.paths.dir), id)) })
	if id := moved.Opposite(ends, others); id != "" {
		return fmt.Errorf("job %s is moving objects in the opposite direction, so both could delete the same data; stop it first", id)
	}
	return nil
}

// isLocked reports whether a process is using the state of a job.
func isLocked(dir string) bool {
	f, err := os.Open(filepath.Join(dir, job.LockName))
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(fsutil.LockFile(f), fsutil.ErrLockHeld)
}

// accountForMoves makes a job aware of the objects that the jobs in the same state directory have
// moved between its ends.
func (im *Importer) accountForMoves(ctx context.Context, work *transfer.Job, ends *fsm.Ends) error {
	if ends == nil || !moved.Concerns(work) {
		return nil
	}
	moves, err := im.findMoves()
	if err != nil {
		return err
	}
	var movers []moved.Mover
	for id, all := range moves {
		if !slices.ContainsFunc(all, func(e *fsm.Ends) bool { return e.Source.Is(&ends.Source) && e.Destination.Is(&ends.Destination) }) {
			continue
		}
		s, err := Peek(im.env, im.opts.StateDir, id)
		if errors.Is(err, job.ErrNoState) {
			continue
		}
		if err != nil {
			return err
		}
		s.Machine.Read(func(state *fsm.State) { movers = append(movers, moved.MoversIn(state, s.Spool, ends)...) })
	}
	im.afterMove.Store(len(movers) > 0)
	return moved.Account(ctx, work, movers)
}
