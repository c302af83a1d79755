package ledger

import (
	"bytes"
	"context"
	"hash/maphash"
	"slices"
	"sort"
	"time"

	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const (
	// maxPageBytes limits the memory of a cursor. It usually holds one or two pages of 2 MiB.
	maxPageBytes = 32 << 20
	// crowdedLines is the total length of the segments around one key above which a cursor cannot hold
	// them all. That happens with unsorted key lists and with the changes of a watching job.
	crowdedLines = 50_000
	// maxHashedKeys limits the keys of such segments that a node can find, which take 4 bytes each.
	maxHashedKeys = 10_000_000

	readTimeout = 2 * time.Minute // for one segment
)

// page is a segment in memory.
type page struct {
	text  []byte // the segment's text, followed by the keys that it has only in escaped form
	lines []line // ordered by key and position
	next  int    // the index of the line that the next lookup probably wants
	used  int64  // the cursor's clock at the last lookup
}

// line holds the offsets of one record and its key in page.text.
type line struct{ start, end, keyStart, keyEnd int32 }

func (p *page) key(i int) []byte { return p.text[p.lines[i].keyStart:p.lines[i].keyEnd] }

// read replaces the page with a segment of l, and reports whether that could be read.
func (p *page) read(ctx context.Context, in manifest.Reader, l *layer, s *segment) bool {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	text, lost, err := in.Text(ctx, s.Segment, p.text)
	if lost || err != nil {
		return false
	}
	p.text, p.lines, p.next = text, p.lines[:0], 0
	end := 0
	for text := range bytes.Lines(text) {
		start := end
		end += len(text)
		brace := bytes.IndexByte(text, '{')
		if brace < 0 || l.merged && brace == 0 { // A merged layer may include the records of moves.
			continue
		}
		key, outcome, plain := cutKey(text[brace:])
		keyStart := start + brace + len(keyMark)
		if !plain {
			head, err := record.DecodeHead(text[brace:])
			if err != nil {
				return false
			}
			key, outcome, keyStart = []byte(head.Key), []byte(head.Outcome), len(p.text)
			p.text = append(p.text, key...)
		}
		if l.concerns(outcome) {
			//nolint:gosec // record.MaxDecompressed limits the offsets
			p.lines = append(p.lines, line{int32(start), int32(end - len("\n")), int32(keyStart), int32(keyStart + len(key))})
		}
	}
	byKey := func(a, b line) int { return bytes.Compare(p.text[a.keyStart:a.keyEnd], p.text[b.keyStart:b.keyEnd]) }
	if !slices.IsSortedFunc(p.lines, byKey) {
		slices.SortStableFunc(p.lines, byKey)
	}
	return true
}

const keyMark = `{"key":"`

// cutKey returns the key and the outcome of a record. plain is false if the key has to be decoded.
func cutKey(text []byte) (key, outcome []byte, plain bool) {
	text, plain = bytes.CutPrefix(text, []byte(keyMark))
	key, text, _ = bytes.Cut(text, []byte(`"`))
	text, follows := bytes.CutPrefix(text, []byte(`,"outcome":"`))
	outcome, _, _ = bytes.Cut(text, []byte(`"`))
	return key, outcome, plain && follows && bytes.IndexByte(key, '\\') < 0
}

// linesOf returns the lines of a key, oldest first.
func (p *page) linesOf(key string) []line {
	n, from := len(p.lines), p.next
	if from < n && string(p.key(from)) < key || from > 0 && string(p.key(from-1)) >= key {
		from = sort.Search(n, func(i int) bool { return string(p.key(i)) >= key })
	}
	p.next = from
	for p.next < n && string(p.key(p.next)) == key {
		p.next++
	}
	return p.lines[from:p.next]
}

// page returns a segment's page, or nil if it cannot be read.
func (c *cursor) page(l *layer, s *segment) *page {
	p, known := c.pages[s]
	if !known {
		p, c.spare, c.grown = c.spare, nil, true
		if p == nil {
			p = new(page)
		}
		if !p.read(c.ctx, c.in, l, s) {
			p = nil
		}
		c.pages[s] = p
	}
	if p == nil {
		c.unread = true
	} else {
		p.used = c.clock
	}
	return p
}

// evict drops the pages that the task has passed, and then the least recently used ones.
func (c *cursor) evict() {
	for c.grown {
		var oldest *segment
		size := 0
		for s, p := range c.pages {
			switch {
			case p == nil:
			case s.last < c.settled:
				c.spare = p
				delete(c.pages, s)
			default:
				size += cap(p.text)
				if oldest == nil || p.used < c.pages[oldest].used {
					oldest = s
				}
			}
		}
		c.grown = size > maxPageBytes
		if c.grown {
			c.spare = c.pages[oldest]
			delete(c.pages, oldest)
		}
	}
}

var seed = maphash.MakeSeed()

// mayHave reports whether a segment may have a key. It reads each segment only once on a node.
func (c *cursor) mayHave(l *layer, s *segment, key string) bool {
	hashes := s.hashes.Load()
	if hashes == nil {
		if c.hashed.Load()+s.Lines > maxHashedKeys {
			return false
		}
		c.evict()
		p := c.page(l, s)
		if p == nil {
			return false
		}
		hashes = new(make([]uint32, len(p.lines)))
		for i := range p.lines {
			(*hashes)[i] = uint32(maphash.Bytes(seed, p.key(i))) //nolint:gosec // any 32 bits will do
		}
		slices.Sort(*hashes)
		if s.hashes.CompareAndSwap(nil, hashes) {
			c.hashed.Add(int64(len(*hashes)))
		}
	}
	_, found := slices.BinarySearch(*hashes, uint32(maphash.String(seed, key))) //nolint:gosec // as above
	return found
}
