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
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

const (
	sortMemory   = 8 << 20 // in bytes; larger inputs spill to TMPDIR
	blockObjects = 1000
)

// Mover is a job that may have moved objects.
type Mover struct {
	Job   *fsm.Job
	Spool record.Spool
}

// MoversIn returns the jobs in a state that have moved objects between the given ends.
func MoversIn(state *fsm.State, spool record.Spool, ends *fsm.Ends) (movers []Mover) {
	for _, j := range state.AllJobs("") {
		totals := state.Job(j.Root()).Totals
		if totals == nil || totals.ByPasses.Moved+totals.ByChanges.Moved == 0 || j.Ends == nil || ends == nil {
			continue
		}
		if j.Ends.Source.Is(&ends.Source) && j.Ends.Destination.Is(&ends.Destination) {
			movers = append(movers, Mover{j, spool})
		}
	}
	return movers
}

// Concerns reports whether moved objects matter to a job.
func Concerns(work *transfer.Job) bool {
	if work.Move != nil {
		return work.List != nil
	}
	return work.Deletes != nil || work.Destination != nil && work.Histories == nil
}

// Account makes a job aware of the objects that the movers have moved.
func Account(ctx context.Context, work *transfer.Job, movers []Mover) error {
	set, err := load(ctx, movers)
	switch {
	case err != nil:
		return fmt.Errorf("read the records of moved objects: %w", err)
	case len(set.blocks) == 0:
	case work.Move != nil:
		work.Move.MovedEarlier = func(key string) bool {
			_, found := set.find(key)
			return found
		}
	case work.Type == transfer.TypeCopy:
		work.OnlyCopy = set.mayBe
		if work.Deletes != nil {
			work.Deletes.Moved = set.keepReason
		}
	case work.Source.Abilities().Order == store.OrderBytes:
		work.Source = &source{work.Source, set}
	}
	return nil
}

// set holds the latest moved object of each key in compressed blocks, which take about 60 bytes per
// object. It is safe for concurrent use.
type set struct {
	blocks []block

	mu      sync.Mutex
	current int            // the index of the block in objects
	objects []store.Object // nil until a block has been read
}

// block holds consecutive records.
type block struct {
	last string // the highest key
	data []byte
}

func load(ctx context.Context, movers []Mover) (*set, error) {
	sorter := sorting.New(sortMemory)
	defer sorter.Discard()
	const suffix = 16 // the time and the position, which order the records of one key
	for _, m := range movers {
		err := ledger.EachMoved(ctx, m.Spool, m.Job, func(r *record.Record) error {
			slim := record.Record{
				Key: r.Key, KeyBase64: r.KeyBase64, Size: r.Size, ModTime: r.ModTime, Version: r.Version, Sums: r.Sums, How: r.How,
			}
			line, err := record.Append(nil, &slim)
			if err != nil {
				return err
			}
			key := []byte(strings.ReplaceAll(r.RawKey(), "\x00", "\x00\xff") + "\x00\x00")
			for _, n := range []int64{r.At.UnixMilli(), sorter.Len()} {
				key = binary.BigEndian.AppendUint64(key, uint64(n)) //nolint:gosec // only the order matters
			}
			return sorter.Add(string(key), line)
		})
		if err != nil {
			return nil, err
		}
	}
	sorted, err := sorter.Sorted(ctx)
	if err != nil {
		return nil, err
	}
	defer sorted.Close()
	s, previous := new(set), ""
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
