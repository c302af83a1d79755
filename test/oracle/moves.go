package oracle

import (
	"bytes"
	"maps"
	"slices"
)

// Moves checks a job that moves objects, over all of its runs.
//
// A version that a writer has replaced at the source need not survive, just as it would not without
// the job. If the job had moved it already, its successor may replace it at the destination, unless
// the job has a backup directory.
type Moves struct {
	// Source holds the versions that the writers wrote. It does not record the job's deletions.
	Source *History

	taken map[string][][]byte // the contents that the job has deleted at the source, by key
}

// MoveState is the state of both stores after a run. The source must have been read first.
type MoveState struct {
	Job
	SourceAfter, After Shelf
	// Others holds the destination objects that another client wrote, under keys that the source never had.
	Others map[string]Object
	// Drained is set if the job has had every opportunity to move the objects that it selects.
	Drained bool
	// Blocked holds the keys that cannot be moved yet for a documented reason.
	Blocked map[string]bool
}

// Took records that the job has deleted a version at the source.
func (m *Moves) Took(key string, data []byte) {
	if m.taken == nil {
		m.taken = map[string][][]byte{}
	}
	if !m.hasTaken(key, data) {
		m.taken[key] = append(m.taken[key], data)
	}
}

func (m *Moves) hasTaken(key string, data []byte) bool {
	return slices.ContainsFunc(m.taken[key], func(taken []byte) bool { return bytes.Equal(taken, data) })
}

// Judge returns the promises that the job has broken, the most severe first.
func (m *Moves) Judge(s *MoveState) []Breach {
	j := &judge{Pass: &Pass{Job: s.Job}}
	for _, key := range m.Source.Keys() {
		want, _ := m.Source.Now(key)
		may, must := s.Filter.selects(&want)
		// The patterns forbid some deletions although they allow the copy.
		isAllowed := may && j.listed(key) && s.Filter.protects(key, &want) == ""
		left, isLeft := s.SourceAfter.Objects[key]
		copied, isCopied := s.After.Objects[key]
		switch {
		case isLeft && !want.hasContent(left.Data):
			j.breach(Survives, key, "has other content at the source than its writer wrote")
		case isLeft && s.Drained && must && isAllowed && !s.Blocked[key]:
			j.breach(Empties, key, "is still at the source")
		case isLeft:
		case !isCopied:
			j.breach(Survives, key, "is on neither side")
		case !want.hasContent(copied.Data):
			j.breach(Survives, key, "was deleted at the source as %.10q (%d bytes), and its copy is %.10q (%d bytes)",
				want.Data, len(want.Data), copied.Data, len(copied.Data))
		case !isAllowed && !m.hasTaken(key, copied.Data):
			j.breach(Empties, key, "was deleted at the source although the job does not select it")
		default:
			m.Took(key, copied.Data)
		}
		for _, data := range m.taken[key] {
			if s.Aside != nil && !(isCopied && bytes.Equal(copied.Data, data)) && !hasSaved(s.After.Objects, s.Aside.Folder, key, data) {
				j.breach(Survives, key, "was moved as %.10q, which is now neither at that key nor in the backup directory", data)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.SourceAfter.Objects)) {
		if _, written := m.Source.Now(key); !written {
			j.breach(Cleans, key, "was created at the source")
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.Others)) {
		if got, ok := s.After.Objects[key]; !ok || !bytes.Equal(got.Data, s.Others[key].Data) {
			j.breach(Cleans, key, "belongs to another client, and was overwritten or deleted")
		}
	}
	slices.SortStableFunc(j.found, func(a, b Breach) int { return rank(a.Promise) - rank(b.Promise) })
	return j.found
}
