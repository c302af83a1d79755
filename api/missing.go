package api

import (
	"cmp"
	"slices"
)

// maxMissingRanges bounds Missing.Ranges.
const maxMissingRanges = 50

// Add adds the records of more, which may be nil. Ranges that overlap are merged, and so are the
// smallest neighbors if there are too many.
func (m *Missing) Add(more *Missing) {
	if more == nil {
		return
	}
	m.Records += more.Records
	m.Nodes, m.Names = more.Nodes, more.Names
	sorted := slices.Concat(m.Ranges, more.Ranges)
	slices.SortFunc(sorted, func(a, b MissingRange) int { return cmp.Compare(a.First, b.First) })
	m.Ranges = nil
	for _, r := range sorted {
		m.Ranges = append(m.Ranges, r)
		if i := len(m.Ranges) - 2; i >= 0 && r.First <= m.Ranges[i].Last {
			m.mergeWithNext(i)
		}
	}
	pair := func(i int) int64 { return m.Ranges[i].Records + m.Ranges[i+1].Records }
	for len(m.Ranges) > maxMissingRanges {
		smallest := 0
		for i := range len(m.Ranges) - 1 {
			if pair(i) < pair(smallest) {
				smallest = i
			}
		}
		m.mergeWithNext(smallest)
	}
}

func (m *Missing) mergeWithNext(i int) {
	r, next := &m.Ranges[i], m.Ranges[i+1]
	r.Last, r.Records = max(r.Last, next.Last), r.Records+next.Records
	m.Ranges = slices.Delete(m.Ranges, i+1, i+2)
}
