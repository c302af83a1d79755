package report

import (
	"slices"

	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// URLs describes the URLs of a URL list that did not arrive.
type URLs struct {
	Dead   URLGroup `json:"dead,omitzero"`   // those that returned 404 or 410
	Failed URLGroup `json:"failed,omitzero"` // all others
}

// URLGroup counts URLs, and names the first ones in key order.
type URLGroup struct {
	Count int64        `json:"count"`
	First []URLExample `json:"first"`
}

// URLExample describes one URL. It is redacted like its record.
type URLExample struct {
	Example
	URL string `json:"url"`
}

// More returns the number of URLs that First lacks.
func (g URLGroup) More() int64 { return g.Count - int64(len(g.First)) }

// namesMissingURL reports whether URLs would count the records of g, which comes from the totals of a
// segment, without finding them among the job's failed keys or dead links.
func namesMissingURL(g record.Group) bool {
	return g.Outcome == record.Vanished && g.HasURL && !g.IsDeadLink()
}

// add counts r if it is about a URL that did not arrive. The dead links of a pass below level 7 have no class.
func (u *URLs) add(r *record.Record) {
	switch {
	case r.Origin == "":
	case r.Outcome == record.Vanished:
		u.Dead.add(r)
	case r.Outcome == record.Failed:
		u.Failed.add(r)
	}
}

func (g *URLGroup) add(r *record.Record) {
	g.Count++
	e := URLExample{exampleOf(r), clip.Runes(r.Origin, maxText)}
	at, _ := slices.BinarySearchFunc(g.First, e, func(a, b URLExample) int { return a.compare(b.Example) })
	if at < audit.MaxURLExamples {
		g.First = slices.Insert(g.First, at, e)
		g.First = g.First[:min(len(g.First), audit.MaxURLExamples)]
	}
}

func exampleOf(r *record.Record) Example {
	return Example{clip.Runes(keylist.EncodeKey(r.RawKey()), maxText), clip.Runes(r.Class, maxText), clip.Runes(r.Reason, maxText)}
}

// contradicts is like the function of that name.
func (g URLGroup) contradicts(counted URLGroup) bool {
	return g.Count != 0 && (g.Count != counted.Count || !slices.Equal(g.First, counted.First))
}

// proofWithDeadLinks returns s.Proof with the dead links among the missing objects. Proof itself cannot
// count them, because verification repeats its count for the reports of every release.
func (s *Statement) proofWithDeadLinks() Proof {
	p := s.Proof
	p.Missing += s.URLs.Dead.Count
	return p
}
