package moved

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// set holds the latest moved object of each key in compressed blocks, which take about 60 bytes per
// object. It is safe for concurrent use.
type set struct {
	blocks []block
	movers []Mover // the Attempts of a record is an index into this list

	mu      sync.Mutex
	current int            // the index of the block in objects
	objects []store.Object // nil until a block has been read
	fates   []fate         // one for each of objects
}

// block holds consecutive records.
type block struct {
	last string // the highest key
	data []byte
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
	objects, _ := s.read(key)
	return objects
}

// fateOf returns what is known about the object that was moved to a key.
func (s *set) fateOf(key string) (f fate, found bool) {
	if objects, fates := s.read(key); len(objects) > 0 && objects[0].Key == key {
		return fates[0], true
	}
	return f, false
}

// read is like from, and also returns the fates of the objects.
func (s *set) read(key string) ([]store.Object, []fate) {
	i := sort.Search(len(s.blocks), func(i int) bool { return s.blocks[i].last >= key })
	if i == len(s.blocks) {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects == nil || s.current != i {
		s.current, s.objects, s.fates = i, make([]store.Object, 0, blockObjects), make([]fate, 0, blockObjects)
		for line, damage := range record.Lines(s.blocks[i].data) {
			r, err := record.Decode(line)
			if err := cmp.Or(damage, err); err != nil {
				panic(err) // addBlock has encoded the line
			}
			s.objects, s.fates = append(s.objects, r.MovedObject()), append(s.fates, decodeFate(r))
		}
	}
	first, _ := slices.BinarySearchFunc(s.objects, key, func(o store.Object, key string) int { return strings.Compare(o.Key, key) })
	return s.objects[first:], s.fates[first:]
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
	switch {
	case !found, was.Kind == store.KindDir:
		return false
	case was.Kind == store.KindSymlink: // Its size depends on the store.
		return true
	}
	return was.Size == o.Size
}
