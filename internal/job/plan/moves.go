package plan

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/transfer"
)

// Moves describes the objects that a move would delete from the source, provided that their copies
// pass its checks.
type Moves struct {
	Amount
	// Kept is the number of copied or skipped objects that the job's patterns would keep at the
	// source.
	Kept      int64             `json:"kept,omitempty"`
	FirstKept []client.KeyError `json:"first_kept,omitempty"` // at most maxExamples, with the reasons
}

// visit counts one key.
func (m *Moves) visit(k transfer.Preview) {
	switch {
	case !k.ToMove:
	case k.Kept == "":
		m.add(k.Size)
	default:
		m.merge(&Moves{Kept: 1, FirstKept: []client.KeyError{client.NewKeyError(k.Key, k.Action, k.Kept)}})
	}
}

func (m *Moves) merge(more *Moves) {
	m.Objects, m.Bytes, m.Kept = m.Objects+more.Objects, m.Bytes+more.Bytes, m.Kept+more.Kept
	m.FirstKept = append(m.FirstKept, more.FirstKept[:min(len(more.FirstKept), maxExamples-len(m.FirstKept))]...)
}
