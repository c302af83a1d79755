// Package moved lets later jobs account for the objects that a move has deleted from its source. A
// verify job compares the destination with their records, a job that copies neither deletes nor
// overwrites them, and a move does not miss the listed keys that it has already moved.
package moved

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	sortMemory   = 8 << 20 // in bytes; larger inputs spill to TMPDIR
	blockObjects = 1000
)

// Mover is a job that has moved objects to or from another job's destination, or has sighted them there.
type Mover struct {
	fsm.Writer
	At *fsm.Destination // the record that has the entry
}

// Movers returns the jobs that have moved objects to a location, or above or below it, and those whose
// records show what has become of the objects. complete is fsm.State.Complete for the state that has the records.
func Movers(records []*fsm.Destination, at *fsm.Location, complete func(fsm.Writer) fsm.Writer) (movers []Mover) {
	seen := map[*fsm.Destination]bool{}
	for d := range fsm.Overlapping(records, at) {
		seen[d] = true
		for _, w := range d.Writers {
			if m := (Mover{complete(w), d}); m.NamesMoved() || m.Sightings != nil {
				movers = append(movers, m)
			}
		}
	}
	if !slices.ContainsFunc(movers, func(m Mover) bool { return m.NamesMoved() }) {
		return nil
	}
	for _, d := range records {
		for _, w := range d.Writers {
			if m := (Mover{w, d}); !seen[d] && m.takesFrom(at) {
				movers = append(movers, Mover{complete(w), d})
			}
		}
	}
	return movers
}

// BringsTo reports whether m has moved objects to a location, or above or below it.
func (m *Mover) BringsTo(at *fsm.Location) bool { return m.NamesMoved() && m.At.At.Overlaps(at) }

// takesFrom reports whether m is a move whose source overlaps a location.
func (m *Mover) takesFrom(at *fsm.Location) bool {
	return m.Moves && m.Origin == "" && m.Source.Overlaps(at)
}

// pathOf returns the path of a key at a location. A single object may have another name than its key.
func pathOf(l *fsm.Location, key string) string {
	if !bytes.HasSuffix(l.Path, []byte("/")) {
		return string(l.Path)
	}
	return string(l.Path) + key
}

// rekey returns the key under which a job that writes to own sees a key of the mover. ok is false if the
// object is not there, or has been released.
func (m *Mover) rekey(own *fsm.Location, key string) (_ string, ok bool) {
	key, ok = strings.CutPrefix(key, string(m.Within))
	if !ok {
		return "", false
	}
	path := pathOf(&m.At.At, key)
	key, ok = strings.CutPrefix(path, directory(own))
	return key, ok && key != "" && !m.ReleasedMoves.Contains(path[len(m.At.At.Path):])
}

// sharesSource reports whether a job with the given ends would have found the mover's objects at its
// source, under the keys that they have at its destination.
func (m *Mover) sharesSource(ends *fsm.Ends) bool {
	from, to, ownFrom, ownTo := directory(&m.Source), directory(&m.At.At), directory(&ends.Source), directory(&ends.Destination)
	shared := min(len(to), len(ownTo))
	return m.Source.Overlaps(&ends.Source) && from+ownTo[shared:] == ownFrom+to[shared:]
}

// directory returns the path to which the keys at a location are relative.
func directory(l *fsm.Location) string { return string(l.Path[:bytes.LastIndexByte(l.Path, '/')+1]) }

// Concerns reports whether moved objects matter to a job.
func Concerns(work *transfer.Job) bool {
	if work.Move != nil {
		return work.List != nil
	}
	return work.Deletes != nil || work.Destination != nil
}

// Accounting makes jobs aware of moved objects.
type Accounting struct {
	Spool record.Spool // holds the segments of the movers
	// Flags holds the flags with which ctl finds the records; see job.LocalFlags.
	Flags []string
	Job   *fsm.Job // needs only its Type, Spec and Owner
}

// Account makes a job with the given ends aware of the objects that the movers have moved.
func (a Accounting) Account(ctx context.Context, work *transfer.Job, ends *fsm.Ends, movers []Mover) error {
	if work.Type == transfer.TypeVerify || a.Job.IsMigration() { // To them, the source has the originals.
		movers = slices.DeleteFunc(slices.Clone(movers), func(m Mover) bool { return m.CameFrom(&ends.Source) })
	}
	foreign := func(m Mover) bool { return m.BringsTo(&ends.Destination) && !m.sharesSource(ends) }
	if work.Type == transfer.TypeVerify && slices.ContainsFunc(movers, foreign) {
		all, err := a.load(ctx, ends, movers, toProtect)
		if err != nil {
			return err
		}
		work.MovedHere = all.mayBe
		movers = slices.DeleteFunc(movers, foreign)
	}
	p := toVerify
	if work.Move != nil {
		p = toResume
	} else if work.Type == transfer.TypeCopy || work.Histories != nil {
		p = toProtect
	}
	set, err := a.load(ctx, ends, movers, p)
	switch {
	case err != nil:
		return err
	case len(set.blocks) == 0:
	case p == toResume:
		work.Move.MovedEarlier = func(key string) bool {
			_, found := set.find(key)
			return found
		}
	case p == toProtect:
		a.protect(work, ends, set)
	case work.Source.Abilities().Order == store.OrderBytes:
		work.Source = &source{work.Source, set}
	}
	return nil
}

// protect keeps a job from deleting or replacing the objects in a set.
func (a Accounting) protect(work *transfer.Job, ends *fsm.Ends, moved *set) {
	own, migrates := &ends.Destination, a.Job.IsMigration()
	work.OnlyCopy = moved.mayBe
	if work.Deletes != nil {
		work.Deletes.Moved = moved.keepReason
	}
	if work.Type == transfer.TypeCopy {
		cameFromSource := func(m Mover) bool { return m.CameFrom(&ends.Source) }
		seen := &sightings{set: moved, mirrors: migrates || slices.ContainsFunc(moved.movers, cameFromSource)}
		if a.Job.IsFollower() {
			seen.recent = new(sync.Map)
		}
		work.MovedObjects = seen
	}
	work.OnlyCopyRemedy = func(key string) string {
		switch {
		case work.Histories != nil: // The objects remain as older versions, so one release may cover all.
			return a.release(moved.moverOf(key), string(own.Path))
		case migrates, work.IsStream():
			return a.release(moved.moverOf(key), directory(own)+key)
		}
		return "" // A backup directory serves all keys. Releasing them all would let a sync delete the others.
	}
}

// release returns the command that gives up a mover's objects at or below the given path.
func (a Accounting) release(m *Mover, path string) string {
	command := cmdline.New("ctl destinations release", m.At.ID()).With("--moved")
	if key, below := strings.CutPrefix(path, string(m.At.At.Path)); below && key != "" {
		command = command.With("--path", key)
	}
	return command.With("--yes").With(a.Flags...).String()
}
