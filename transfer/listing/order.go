package listing

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// orderError attributes a store.ErrListOrder to the store whose listing caused it.
type orderError struct {
	store store.Source
	err   error
}

func (e *orderError) Error() string { return e.err.Error() }
func (e *orderError) Unwrap() error { return e.err }

// attribute wraps err in an orderError if it reports a listing that is out of order.
func (p *Pager) attribute(err error) error {
	if !errors.Is(err, store.ErrListOrder) {
		return err
	}
	listed := p.Source.Raw
	if v, ok := listed.(view); ok {
		listed = v.Underlying()
	}
	return &orderError{listed, err}
}

// view is a source that a task derives from the listings of one of the job's stores.
type view interface{ Underlying() store.Source }

// Fallback holds the stores of a job that may be switched to list_order=none if they list out of
// order. The zero value allows no switch, so that such a listing is an error.
type Fallback struct {
	Source, Destination store.Source // nil if the store must not be switched

	confirmsByStat atomic.Bool
	probed         atomic.Bool // set once IsUnordered has probed the destination
}

// Side returns the role of the store that should be switched because of err, or "" if there is none.
func (f *Fallback) Side(err error) store.Role {
	e, ok := errors.AsType[*orderError](err)
	switch {
	case !ok:
	case e.store == f.Source:
		return store.RoleSource
	case e.store == f.Destination:
		return store.RoleDestination
	}
	return ""
}

// ConfirmsByStat reports whether writes are confirmed with Stat because the destination has listed
// out of order.
func (f *Fallback) ConfirmsByStat() bool { return f.confirmsByStat.Load() }

// SwitchToStat reports whether err shows that the destination lists out of order and may be
// switched. If so, ConfirmsByStat returns true from then on.
func (f *Fallback) SwitchToStat(err error) bool {
	if f.Side(err) != store.RoleDestination {
		return false
	}
	f.confirmsByStat.Store(true)
	return true
}

// IsUnordered reports whether the destination lists out of order, which would explain an object that
// exists but is missing from a partial listing. It calls Probe, unless an earlier call has done so.
func (f *Fallback) IsUnordered(ctx context.Context, destination request.Store) bool {
	if !f.SwitchIfKnown() && !f.probed.Load() {
		f.Probe(ctx, destination)
		f.probed.Store(ctx.Err() == nil)
	}
	return f.ConfirmsByStat()
}

// SwitchIfKnown makes ConfirmsByStat true if the destination's partial listings are known to omit keys,
// and reports whether that is a change. SeaweedFS skips all of "a/" when it lists after "a", which a
// listing from the start does not reveal.
func (f *Fallback) SwitchIfKnown() bool {
	return store.SoftwareOf(f.Destination) == store.SoftwareSeaweedFS && !f.confirmsByStat.Swap(true)
}

// maxProbed is the number of keys after which Probe assumes that a listing is in order.
const maxProbed = 100_000

// Probe reads the destination's listing from its start to see whether it is in order, and calls
// SwitchToStat if it is not. It is for when a written key is missing from a partial listing, which
// can look sorted although the whole listing is not. Other errors are ignored.
func (f *Fallback) Probe(ctx context.Context, destination request.Store) {
	if f.Destination == nil || f.ConfirmsByStat() || !destination.Raw.Abilities().ListsByKeys {
		return
	}
	p := NewPager(destination, store.ListOptions{})
	defer p.Close()
	for read := 0; read < maxProbed; p.Page = nil {
		if err := p.Fill(ctx); err != nil {
			f.SwitchToStat(err)
			return
		}
		read += len(p.Page)
	}
}
