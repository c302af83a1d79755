// Package moved lets later jobs account for the objects that a move has deleted from its source. A
// verify job compares the destination with their records, a job that copies neither deletes nor
// overwrites them, and a move does not miss the listed keys that it has already moved.
package moved

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/ledger"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

const (
	sortMemory   = 8 << 20 // in bytes; larger inputs spill to TMPDIR
	blockObjects = 1000
)

// Mover is a job that has moved objects to another job's destination.
type Mover struct {
	fsm.Writer
	At *fsm.Destination // the record that has the entry
}

// Movers returns the jobs that have moved objects to a location, or above or below it. complete is
// fsm.State.Complete for the state that has the records.
func Movers(records []*fsm.Destination, at *fsm.Location, complete func(fsm.Writer) fsm.Writer) (movers []Mover) {
	for d := range fsm.Overlapping(records, at) {
		for _, w := range d.Writers {
			if w = complete(w); w.NamesMoved() {
				movers = append(movers, Mover{w, d})
			}
		}
	}
	return movers
}

// rekey returns the key under which a job that writes to own sees a key of the mover. ok is false if the
// object is not there, or has been released.
func (m *Mover) rekey(own *fsm.Location, key string) (_ string, ok bool) {
	path := directory(&m.At.At) + key
	if !bytes.HasSuffix(m.At.At.Path, []byte("/")) { // A single object may have been given another name.
		path = string(m.At.At.Path)
	}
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
}

// Account makes a job with the given ends aware of the objects that the movers have moved.
func (a Accounting) Account(ctx context.Context, work *transfer.Job, ends *fsm.Ends, movers []Mover) error {
	foreign := func(m Mover) bool { return !m.sharesSource(ends) }
	if work.Type == transfer.TypeVerify && slices.ContainsFunc(movers, foreign) {
		all, err := a.load(ctx, &ends.Destination, movers, true)
		if err != nil {
			return err
		}
		work.MovedHere = all.mayBe
	}
	if work.Move != nil || work.Type != transfer.TypeCopy {
		movers = slices.DeleteFunc(slices.Clone(movers), foreign)
	}
	protects := work.Move == nil && (work.Type == transfer.TypeCopy || work.Histories != nil)
	set, err := a.load(ctx, &ends.Destination, movers, protects)
	switch {
	case err != nil:
		return err
	case len(set.blocks) == 0:
	case work.Move != nil:
		work.Move.MovedEarlier = func(key string) bool {
			_, found := set.find(key)
			return found
		}
	case protects:
		work.OnlyCopy = set.mayBe
		work.OnlyCopyRemedy = func(key string) string { return a.release(set.moverOf(key), directory(&ends.Destination)+key) }
		if work.Deletes != nil {
			work.Deletes.Moved = set.keepReason
		}
	case work.Source.Abilities().Order == store.OrderBytes:
		work.Source = &source{work.Source, set}
	}
	return nil
}

// release returns the command that gives up a mover's object with the given path, or all of them for "".
func (a Accounting) release(m *Mover, path string) string {
	command := cmdline.New("ctl destinations release", m.At.ID()).With("--moved")
	if key := strings.TrimPrefix(path, string(m.At.At.Path)); key != "" {
		command = command.With("--path", key)
	}
	return command.With("--yes").With(a.Flags...).String()
}

// set holds the latest moved object of each key in compressed blocks, which take about 60 bytes per
// object. It is safe for concurrent use.
type set struct {
	blocks []block
	movers []Mover // the Attempts of a record is an index into this list

	mu      sync.Mutex
	current int            // the index of the block in objects
	objects []store.Object // nil until a block has been read
}

// block holds consecutive records.
type block struct {
	last string // the highest key
	data []byte
}

// load returns the objects that the movers have moved to own. If unsettled is set, it includes those that
// they may have moved, which need protection but prove nothing.
func (a Accounting) load(ctx context.Context, own *fsm.Location, movers []Mover, unsettled bool) (*set, error) {
	sorter := sorting.New(sortMemory)
	defer sorter.Discard()
	const suffix = 16 // the time and the position, which order the records of one key
	for i := range movers {
		m := &movers[i]
		add := func(r *record.Record) error {
			seen, ok := m.rekey(own, r.RawKey())
			if !ok {
				return nil
			}
			slim := record.Record{Size: r.Size, ModTime: r.ModTime, Version: r.Version, Sums: r.Sums, How: r.How, Attempts: i}
			slim.SetKey(seen)
			line, err := record.Append(nil, &slim)
			if err != nil {
				return err
			}
			key := []byte(strings.ReplaceAll(seen, "\x00", "\x00\xff") + "\x00\x00")
			for _, n := range []int64{r.At.UnixMilli(), sorter.Len()} {
				key = binary.BigEndian.AppendUint64(key, uint64(n)) //nolint:gosec // only the order matters
			}
			return sorter.Add(string(key), line)
		}
		err := ledger.EachMoved(ctx, a.Spool, m.Moved, add)
		if err == nil && unsettled {
			err = ledger.EachUnsettled(ctx, a.Spool, m.Unsettled, add)
		}
		if err != nil {
			return nil, fmt.Errorf("read the records of the objects that job %s has moved: %w; to continue without them, run %s",
				m.Job, err, a.release(m, ""))
		}
	}
	sorted, err := sorter.Sorted(ctx)
	if err != nil {
		return nil, err
	}
	defer sorted.Close()
	s, previous := &set{movers: movers}, ""
	var lines [][]byte
	for {
		at, line, ok, err := sorted.Peek()
		if err != nil {
			return nil, err
		}
		if !ok {
			return s, s.addBlock(lines)
		}
		key := at[:len(at)-suffix]
		if key == previous {
			lines = lines[:len(lines)-1]
		} else if len(lines) == blockObjects {
			if err := s.addBlock(lines); err != nil {
				return nil, err
			}
			lines = nil
		}
		lines, previous = append(lines, bytes.Clone(line)), strings.Clone(key)
		sorted.Take()
	}
}

func (s *set) addBlock(lines [][]byte) error {
	if len(lines) == 0 {
		return nil
	}
	last, err := record.Decode(lines[len(lines)-1])
	if err != nil {
		return err
	}
	data, err := record.Compress(append(bytes.Join(lines, []byte("\n")), '\n'))
	s.blocks = append(s.blocks, block{last.RawKey(), bytes.Clone(data)})
	return err
}

// from returns the next objects whose keys are at least key, or none at the end. The caller must
// not modify them.
func (s *set) from(key string) []store.Object {
	i := sort.Search(len(s.blocks), func(i int) bool { return s.blocks[i].last >= key })
	if i == len(s.blocks) {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects == nil || s.current != i {
		s.current, s.objects = i, make([]store.Object, 0, blockObjects)
		for line, damage := range record.Lines(s.blocks[i].data) {
			r, err := record.Decode(line)
			if err := cmp.Or(damage, err); err != nil {
				panic(err) // addBlock has encoded the line
			}
			s.objects = append(s.objects, r.MovedObject())
		}
	}
	first, _ := slices.BinarySearchFunc(s.objects, key, func(o store.Object, key string) int { return strings.Compare(o.Key, key) })
	return s.objects[first:]
}

func (s *set) find(key string) (o store.Object, found bool) {
	if rest := s.from(key); len(rest) > 0 && rest[0].Key == key {
		return rest[0], true
	}
	return o, false
}

// moverOf returns the job that has moved a key, which must be in the set.
func (s *set) moverOf(key string) *Mover {
	i := sort.Search(len(s.blocks), func(i int) bool { return s.blocks[i].last >= key })
	for line, damage := range record.Lines(s.blocks[i].data) {
		if r, err := record.Decode(line); cmp.Or(damage, err) == nil && r.RawKey() == key {
			return &s.movers[r.Attempts]
		}
	}
	return &s.movers[0]
}

// keepReason returns the reason why a job that deletes keeps key, or "".
func (s *set) keepReason(key string) string {
	if _, found := s.find(key); found {
		return "it was moved here from the source, so this may be its only copy"
	}
	return ""
}

// mayBe reports whether a destination object may be the one that was moved to its key. Times and
// ETags can change while the content stays, so only another size rules that out.
func (s *set) mayBe(o *store.Object) bool {
	was, found := s.find(o.Key)
	return found && was.Kind != store.KindDir && (was.Size == o.Size || was.Kind == store.KindSymlink)
}
