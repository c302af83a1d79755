package job

import (
	"maps"
	"net/url"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// optionListOrder is the URL option that specifies the order in which a server lists keys.
const optionListOrder = "list_order"

// Sorted returns a copy of s whose listings are read in full and sorted locally.
func (s *Side) Sorted() *Side {
	sorted := *s
	sorted.At.Options = url.Values{}
	maps.Copy(sorted.At.Options, s.At.Options)
	sorted.At.Options.Set(optionListOrder, "none")
	return &sorted
}

// Sorted returns s with list_order=none on each side that is known to list out of order, unless its
// URL sets that option.
func (s Sides) Sorted(u fsm.Unordered) Sides {
	if u.Source && !s.Source.At.Options.Has(optionListOrder) {
		s.Source = s.Source.Sorted()
	}
	if u.Destination && s.Destination != nil && !s.Destination.At.Options.Has(optionListOrder) {
		s.Destination = s.Destination.Sorted()
	}
	return s
}

// MaySort reports whether s may be switched to list_order=none automatically, which requires that
// its provider has that option and its URL does not set it. s may be nil.
func (a *Env) MaySort(s *Side) bool {
	if s == nil || s.At.Options.Has(optionListOrder) {
		return false
	}
	_, supported := a.Stores[s.At.Scheme].Options[optionListOrder]
	return supported
}

// AllowSorting tells the engine which of a job's stores may be switched. The caller must reopen a
// store with Sorted if job.Order.Side blames it for an error.
func (a *Env) AllowSorting(job *transfer.Job, ends Sides) {
	if a.MaySort(ends.Source) {
		job.Order.Source = job.Source
	}
	if a.MaySort(ends.Destination) {
		job.Order.Destination = job.Destination
	}
}

// WarnUnordered warns that the source or the destination was switched to list_order=none.
func (a *Env) WarnUnordered(role store.Role) {
	a.Remarkf("the %s lists keys out of order, so Brigade has switched to list_order=none and sorts its listing locally; "+
		"add that option to the URL to avoid the detection and this warning", role)
}
