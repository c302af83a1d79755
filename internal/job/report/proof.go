package report

import (
	"cmp"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// Proof counts the source objects of a copy job by what is known about their copies, whichever pass
// made them. Each object is in one of the counts from ReadBack to Superseded.
type Proof struct {
	ReadBack int64 `json:"read_back,omitempty"` // the copy was read, and matches
	Checksum int64 `json:"checksum,omitempty"`  // the destination confirmed a checksum
	Empty    int64 `json:"empty,omitempty"`     // the object has no content, or is a link

	Hashed    int64 `json:"hashed,omitempty"`    // a checksum was computed, but the destination confirmed none
	Unchecked int64 `json:"unchecked,omitempty"` // copied without a checksum
	Existing  int64 `json:"existing,omitempty"`  // skipped, with no record of its copy

	Missing int64 `json:"missing,omitempty"`  // failed, kept changing, or is in conflict
	LeftOut int64 `json:"left_out,omitempty"` // filtered, with no record of a copy
	// Superseded counts the objects whose copies applications have changed or deleted since the switch.
	Superseded int64 `json:"superseded,omitempty"`

	// The following fields are totals of the objects that Arrived counts.
	Bytes    int64 `json:"bytes,omitempty"`
	Versions int64 `json:"versions,omitempty"` // 0 unless the job copies histories
	Lossy    int64 `json:"lossy,omitempty"`    // objects whose metadata was not fully preserved
}

// Proven returns the number of objects whose content is proven to have arrived.
func (p Proof) Proven() int64 { return p.ReadBack + p.Checksum + p.Empty }

// Arrived returns the number of objects that are at the destination.
func (p Proof) Arrived() int64 { return p.Proven() + p.Hashed + p.Unchecked + p.Existing }

// unproven returns the number of objects that have arrived, but whose content is not proven.
func (p Proof) unproven() int64 { return p.Arrived() - p.Proven() }

func (p *Proof) merge(q Proof) {
	*p = Proof{
		p.ReadBack + q.ReadBack, p.Checksum + q.Checksum, p.Empty + q.Empty, p.Hashed + q.Hashed, p.Unchecked + q.Unchecked,
		p.Existing + q.Existing, p.Missing + q.Missing, p.LeftOut + q.LeftOut, p.Superseded + q.Superseded,
		p.Bytes + q.Bytes, p.Versions + q.Versions, p.Lossy + q.Lossy,
	}
}

// add counts r if it has records of source objects. Verification repeats the count, so a change of
// the rules needs a new field in Statement.
func (p *Proof) add(r record.Group) {
	switch r.Outcome {
	case record.Copied, record.Skipped:
	case record.Failed, record.Changed:
		p.Missing += r.Count
		return
	case record.Filtered:
		if r.IsConflict() {
			p.Missing += r.Count
			return
		}
		if r.Has(record.CodeSuperseded) {
			p.Superseded += r.Count
			return
		}
		if r.Evidence == nil {
			p.LeftOut += r.Count
			return
		}
	default:
		return
	}
	p.Bytes += r.Bytes
	p.Versions += r.Versions
	e := cmp.Or(r.Evidence, &record.Evidence{Sums: r.Sums, Sent: r.Sent})
	if len(r.Lost)+len(e.Lost) > 0 {
		p.Lossy += r.Count
	}
	switch check, _ := record.ParseCheck(e.Sent); {
	case r.Size == 0 || check == record.CheckLinkTarget:
		p.Empty += r.Count
	case check == record.CheckReadBack || check == record.CheckReadBoth:
		p.ReadBack += r.Count
	case check == record.CheckStoredSum || check == record.CheckContent:
		p.Checksum += r.Count
	case r.Outcome != record.Copied && r.Evidence == nil:
		p.Existing += r.Count
	case len(e.Sums) > 0:
		p.Hashed += r.Count
	default:
		p.Unchecked += r.Count
	}
}
