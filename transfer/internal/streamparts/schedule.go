// Package streamparts divides a stream of unknown length into the parts of a multipart upload. A
// [Schedule] gives their sizes, [Buffers] limits their memory, and an [Input] reads them.
package streamparts

import "sort"

const (
	// unit divides every part size that a Schedule chooses, in bytes.
	unit = 1 << 20
	// FirstSize is the usual size of the first part, in bytes.
	FirstSize = 8 << 20
	// EqualSize is the usual size of the parts if they cannot grow, in bytes.
	EqualSize = 32 << 20
	// defaultCapacity is the length in bytes that growing parts reach without an expected size.
	defaultCapacity = 1 << 40
	// stages is the number of equal runs of parts. The size doubles after each, up to the largest.
	stages = 20
	// fewParts is the lowest limit on the number of parts that is common: that of Swift and Scaleway.
	fewParts = 1000
	// largeSize is the size in bytes that growing parts reach without an expected size.
	largeSize = 128 << 20
)

// Limits holds the constraints on a Schedule. Sizes are in bytes.
type Limits struct {
	First    int64 // the preferred size of the first part
	MaxSize  int64 // the largest part that the store accepts and that fits in memory
	MaxParts int
	Equal    bool  // all parts but the last must have the same size
	Expected int64 // an estimate of the stream's length; 0 if there is none
}

// Schedule gives the size of each part. Early parts are small, so a short stream needs little memory.
type Schedule struct {
	first, largest int64
	parts          int
}

// NewSchedule returns the schedule with the smallest parts that holds the expected size and a quarter
// more. Growing parts also hold at least 1 TiB. If l does not allow that, the schedule holds less.
func NewSchedule(l Limits) Schedule {
	first := min(l.First, l.MaxSize)
	expected := min(l.Expected, l.MaxSize*int64(l.MaxParts))
	wanted := expected + expected/4
	if !l.Equal {
		wanted = max(wanted, defaultCapacity)
	}
	grownBy := func(units int) Schedule {
		s := Schedule{first: first, largest: first + int64(units)*unit, parts: l.MaxParts}
		if l.Equal {
			s.first = s.largest
		}
		return s
	}
	maxUnits := int((l.MaxSize - first) / unit)
	s := grownBy(sort.Search(maxUnits, func(units int) bool { return grownBy(units).Capacity() >= wanted }))
	if s.Capacity() < expected { // There is no room for small parts.
		s.first = s.largest
	}
	return s
}

// SizeForFewParts returns the part size with which the expected size and a quarter more also fit on a
// server that allows fewer parts than it is known to. The result is lower if the parts would be
// unusually large, or if memory would hold fewer than four. All sizes are in bytes.
func SizeForFewParts(expected, memory int64) int64 {
	part := expected / fewParts
	units := (part+part/4)/unit + 1
	return min(units, largeSize/unit, memory/4/unit) * unit
}

// Parts returns the maximum number of parts.
func (s Schedule) Parts() int { return s.parts }

// Size returns the size in bytes of part i, which is zero-based.
func (s Schedule) Size(i int) int64 { return min(s.first<<(i/s.stageLength()), s.largest) }

// Offset returns the total size in bytes of the parts before part i.
func (s Schedule) Offset(i int) (offset int64) {
	for start := 0; start < i; start += s.stageLength() {
		offset += s.Size(start) * int64(min(s.stageLength(), i-start))
	}
	return offset
}

// Capacity returns the length in bytes of the longest stream that fits.
func (s Schedule) Capacity() int64 { return s.Offset(s.parts) }

func (s Schedule) stageLength() int { return (s.parts + stages - 1) / stages }
