package keyspace

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// ListFunc returns the first keys above a position and below the end of the range, in ascending
// order. n is the page size to ask the store for.
type ListFunc func(ctx context.Context, position string, n int) ([]string, error)

// Sampler finds keys that split the rest of a listing into parts of similar size. It learns the
// alphabet and density of the keys from the latest page, lists from many estimated positions
// concurrently, and estimates the number of keys between them. The positions are synthetic, and
// only real keys are returned.
type Sampler struct {
	above    ListFunc
	scale    *scale
	low      string   // an existing key; the results must be above it
	stop     string   // the upper bound; "" means none
	Top      string   // the best known upper bound on the keys; "" if unknown
	page     []string // recently listed keys near or above low, in ascending order
	pageSize int      // the number of keys in a full page
	minKeys  float64  // the number of keys in the smallest useful part

	gaps     []gap
	probes   int
	TooSmall bool // too few keys remain for two parts
}

// NewSampler returns a sampler of the keys above low and below stop. recent is the latest page of the
// listing, pageSize the number of keys in a full page, and minKeys the size of the smallest useful
// part. It returns nil if the keys are too few or not printable ASCII.
func NewSampler(above ListFunc, recent []store.Object, pageSize int, low, stop string, minKeys float64) *Sampler {
	// Use only the end of the page. If the naming pattern changes, the coming keys most likely
	// resemble the last ones.
	recent = recent[len(recent)*3/4:]
	keys := make([]string, 0, len(recent)+1)
	for i := range recent {
		keys = append(keys, recent[i].Key)
	}
	sc, ok := scaleOf(append(keys, low))
	if !ok || len(keys) < 2 {
		return nil
	}
	return &Sampler{above: above, scale: sc, low: low, stop: stop, page: keys, pageSize: pageSize, minKeys: minKeys}
}

// gap is an interval [from, end) in which keys are roughly evenly distributed. All its keys share
// their first base bytes.
type gap struct {
	from    string // an existing key
	end     string // an exclusive upper bound on the keys in the gap
	base    int
	first   float64 // the position of from on the scale
	last    float64 // the position of end on the scale
	density float64 // keys per unit of the scale
}

func (g *gap) keys() float64 { return max(0, g.last-g.first) * g.density }

const (
	sampleRounds = 2
	probesAtOnce = 32
	probeKeys    = 100  // keys requested per probe, enough to estimate their density
	prefixProbes = 12   // concurrent probes in the search for the ends of prefixes
	maxKeys      = 1e15 // larger estimates are meaningless
)

// Estimate returns the approximate number of remaining keys, based only on the density of the
// latest page.
func (s *Sampler) Estimate() float64 {
	last, bounded := store.After(s.stop)
	if !bounded {
		last = cmp.Or(s.Top, store.Highest)
	}
	g := s.nextGap(last, commonPrefixLen(s.low, last))
	return min(g.keys(), maxKeys)
}

// nextGap returns the gap that starts at low, assuming the key density of the latest page.
func (s *Sampler) nextGap(end string, base int) gap {
	n := len(s.page)
	base = min(base, commonPrefixLen(s.page[0], s.page[n-1]))
	g := gap{from: s.low, end: end, base: base, first: s.scale.value(s.low, base), last: s.scale.value(end, base)}
	// The first keys of a listing may be atypical, so use the later half of the page.
	g.density = float64(n-1-n/2) / max(s.scale.value(s.page[n-1], base)-s.scale.value(s.page[n/2], base), minFraction)
	return g
}

// newGap returns the gap that starts with the given keys, and estimates its density from them.
func (s *Sampler) newGap(end string, base int, keys []string) gap {
	g := gap{from: keys[0], end: end, base: base, first: s.scale.value(keys[0], base), last: s.scale.value(end, base)}
	n, _ := slices.BinarySearch(keys, end)
	span := g.last - g.first
	// a shorter response contains all keys of the gap
	if n == len(keys) && n >= min(probeKeys, s.pageSize) {
		span = s.scale.value(keys[n-1], base) - g.first
	}
	g.density = float64(n) / max(span, minFraction)
	return g
}

// Find returns up to n keys after which to split, in ascending order. If a request fails, it
// returns fewer keys or none.
func (s *Sampler) Find(ctx context.Context, n int) []string {
	if s.enclosed() && s.Estimate() < 2*s.minKeys {
		s.TooSmall = true
		return nil
	}
	if err := s.findGaps(ctx); err != nil {
		return nil
	}
	if s.stop == "" {
		s.Top = s.gaps[len(s.gaps)-1].end
	}
	for range sampleRounds {
		parts := s.parts(n)
		if parts < 2 || !s.refine(ctx, parts) {
			break
		}
	}
	parts := s.parts(n)
	s.TooSmall = parts < 2
	return s.cuts(ctx, parts)
}

// enclosed reports whether stop shares the common prefix of the latest page, which makes Estimate
// reliable.
func (s *Sampler) enclosed() bool {
	last, ok := store.After(s.stop)
	return ok && commonPrefixLen(s.low, last) >= commonPrefixLen(s.page[0], s.page[len(s.page)-1])
}

// total returns the estimated number of keys in all gaps.
func (s *Sampler) total() (sum float64) {
	for i := range s.gaps {
		sum += s.gaps[i].keys()
	}
	return sum
}

// parts returns how many parts the keys should be divided into if n additional parts are requested.
func (s *Sampler) parts(n int) int {
	return int(min(float64(n+1), s.total()/s.minKeys))
}

// findGaps divides the remaining keys into gaps by the length of the prefix that they share with
// the lower bound. This separates a dense cluster of keys from the possibly sparse keys that follow
// it.
func (s *Sampler) findGaps(ctx context.Context) error {
	last, bounded := store.After(s.stop)
	shortest := 0
	if bounded {
		shortest = commonPrefixLen(s.low, last)
	}
	longest := max(shortest, commonPrefixLen(s.page[0], s.page[len(s.page)-1]))
	longest = min(longest, len(s.low))
	found, err := s.ends(ctx, shortest, longest)
	if err != nil {
		return err
	}
	if !s.learn(found) {
		return errNoScale
	}
	end := s.low[:longest] + store.Highest
	if longest == shortest && bounded {
		end = last
	}
	s.gaps = append(s.gaps, s.nextGap(end, longest))
	for k := longest; k > shortest; k-- {
		keys := found[k]
		if len(keys) == 0 || keys[0] == s.gaps[len(s.gaps)-1].from {
			continue
		}
		base := commonPrefixLen(keys[0], s.low)
		end := s.low[:base] + store.Highest
		if base <= shortest && bounded {
			end = last
		}
		s.gaps = append(s.gaps, s.newGap(end, base, keys))
	}
	return nil
}

var errNoScale = errors.New("cannot estimate the distribution of non-ASCII keys")

// learn rebuilds the scale to include newly found keys, which may differ from those in the page.
func (s *Sampler) learn(found map[int][]string) (ok bool) {
	keys := slices.Concat(s.page, []string{s.low})
	for _, more := range found {
		keys = append(keys, more...)
	}
	s.scale, ok = scaleOf(keys)
	return ok
}

// ends finds, for each prefix of the lower bound whose length is in (shortest, longest], the first
// keys that sort after all keys with that prefix. It probes a subset of the lengths first, and then
// the lengths between any two that returned different keys.
func (s *Sampler) ends(ctx context.Context, shortest, longest int) (map[int][]string, error) {
	found := map[int][]string{}
	step := max(1, (longest-shortest+prefixProbes-1)/prefixProbes)
	var lengths []int
	for k := longest; k > shortest; k -= step {
		lengths = append(lengths, k)
	}
	for {
		positions := make([]string, len(lengths))
		for i, k := range lengths {
			positions[i] = s.low[:k] + store.Highest
		}
		responses, err := s.probe(ctx, positions)
		if err != nil {
			return nil, err
		}
		for i, k := range lengths {
			found[k] = responses[i]
		}
		if step == 1 {
			return found, nil
		}
		lengths = lengths[:0]
		for k := longest; k > shortest; k -= step {
			next := max(shortest+1, k-step)
			if slices.Equal(found[k], found[next]) {
				continue
			}
			for between := k - 1; between >= next && len(lengths) < probesAtOnce; between-- {
				if _, known := found[between]; !known {
					lengths = append(lengths, between)
				}
			}
		}
		step = 1
	}
}

// probe lists the first keys above each position, with concurrent requests.
func (s *Sampler) probe(ctx context.Context, positions []string) ([][]string, error) {
	s.probes += len(positions)
	responses, errs := make([][]string, len(positions)), make([]error, len(positions))
	var asked sync.WaitGroup
	for i, position := range positions {
		asked.Go(func() {
			errs[i] = store.CatchPanic(func() (err error) {
				responses[i], err = s.above(ctx, position, probeKeys)
				return err
			})
		})
	}
	asked.Wait()
	return responses, errors.Join(errs...)
}

// refine probes inside the gaps, in proportion to their estimated number of keys, and reports
// whether another round would help. Until a gap has been probed, only its beginning is known.
func (s *Sampler) refine(ctx context.Context, parts int) bool {
	total := s.total()
	// Spend about one probe per twenty pages of the listing.
	budget := min(max(parts, min(2*parts, int(total/float64(20*s.pageSize)))), probesAtOnce)
	positions, into := s.spread(budget)
	responses, err := s.probe(ctx, positions)
	if err != nil || len(positions) == 0 {
		return false
	}
	s.divide(positions, into, responses)
	return s.largest() > s.total()/float64(parts)
}

// spread returns n positions that divide the estimated keys evenly, and the index of the gap that
// contains each.
func (s *Sampler) spread(n int) (positions []string, into []int) {
	total := s.total()
	step := total / float64(n+1)
	next, seen := step, 0.0
	for i := range s.gaps {
		g := &s.gaps[i]
		keys := g.keys()
		for ; len(positions) < n && next <= seen+keys; next += step {
			v := g.first + (g.last-g.first)*(next-seen)/keys
			position := max(g.from, s.scale.text(g.from[:g.base], v, (g.last-g.first)*step/keys/64))
			if position < g.end && (len(positions) == 0 || position > positions[len(positions)-1]) {
				positions, into = append(positions, position), append(into, i)
			}
		}
		seen += keys
	}
	return positions, into
}

// divide splits the gaps at the positions where probes found keys.
func (s *Sampler) divide(positions []string, into []int, responses [][]string) {
	var gaps []gap
	p := 0
	for i := range s.gaps {
		g := s.gaps[i]
		end := g.end
		for ; p < len(positions) && into[p] == i; p++ {
			// There are no keys between the position and the first key above it.
			closed := g
			closed.end, closed.last = positions[p], s.scale.value(positions[p], g.base)
			keys := responses[p]
			if len(keys) == 0 || keys[0] >= end {
				end, g = positions[p], closed
				for p+1 < len(positions) && into[p+1] == i {
					p++ // the later positions in this gap are empty too
				}
				continue
			}
			if keys[0] == g.from {
				continue
			}
			gaps = append(gaps, closed)
			g = s.newGap(end, g.base, keys)
		}
		gaps = append(gaps, g)
	}
	s.gaps = gaps
}

func (s *Sampler) largest() (largest float64) {
	for i := range s.gaps {
		largest = max(largest, s.gaps[i].keys())
	}
	return largest
}

// cuts returns the first key after each of the positions that divide the estimated keys evenly.
func (s *Sampler) cuts(ctx context.Context, parts int) (keys []string) {
	if parts < 2 {
		return nil
	}
	positions, _ := s.spread(parts - 1)
	responses, err := s.probe(ctx, positions)
	if err != nil {
		return nil
	}
	for _, found := range responses {
		// A split after the last key would leave nothing.
		if len(found) > 1 && (len(keys) == 0 || found[0] > keys[len(keys)-1]) {
			keys = append(keys, found[0])
		}
	}
	return keys
}
