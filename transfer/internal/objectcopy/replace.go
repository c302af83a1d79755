package objectcopy

import (
	"cmp"
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A Replacer decides whether a copy may overwrite the object at its key. An error ends the copy: a *Refusal
// with the outcome Filtered, ErrEqual with Skipped, and any other with Failed.
type Replacer interface {
	// Current returns the object that is at the key now, or nil if there is none.
	Current(ctx context.Context) (*store.Object, error)
	// ApproveNew is called if Request.LookFirst finds no object.
	ApproveNew(ctx context.Context) error
	// Approve is called before an object is overwritten, and may back it up. Its Approval applies even
	// with an error.
	Approve(ctx context.Context, o Overwrite) (Approval, error)
}

// Overwrite describes an object that a copy is about to replace.
type Overwrite struct {
	Source   *store.Object // the version being copied
	Existing *store.Object
	Requests request.Client // the client for the Replacer's own requests

	copier *copier // nil if the source has not been read yet
}

// CheckSource returns an error of class Changed if the copy may have read another version of the source
// than now.
func (o Overwrite) CheckSource(now *store.Object) error {
	if o.copier != nil && !o.copier.source.sameVersion(now) {
		return o.copier.changedError(handler.ErrVersionChanged)
	}
	return nil
}

// Approval holds what a Replacer has found out about an Overwrite.
type Approval struct {
	// Rewrite, if not nil, replaces Request.Rewrite.
	Rewrite *properties.Rewrite
	// OneVersion forbids copying a later version of the source instead, because the existing object was
	// judged to need no backup only for this one.
	OneVersion bool
	// Keeps is set if the existing object stays, so that the Result must describe it. Compared is then the
	// source object that it was compared with, or nil if that is Overwrite.Source.
	Keeps    bool
	Compared *store.Object
}

// Refusal is the error of a Replacer that keeps an object with other content than its source.
type Refusal struct{ Reason string }

// Error returns the reason.
func (r *Refusal) Error() string { return r.Reason }

// ErrEqual is the error of a Replacer that keeps an object because it has the content of its source.
var ErrEqual = errors.New("newer at the destination, with the same content")

// replacement makes one copy consult its Replacer.
type replacement struct {
	*copier
	replacer Replacer
	approved *store.Object // the destination object that may be overwritten
	copying  bool          // the source object may have been read
}

// beginReplacing installs the request's Replacer, and consults it at once if the request says so.
func (c *copier) beginReplacing(ctx context.Context, req Request) error {
	r := &replacement{copier: c, replacer: req.Replacer}
	c.verifier.mayReplace = r.approve
	c.meta.beforeCommit = func() error { return r.checkUnchanged(ctx) }
	if req.LookLast {
		c.guard = r.checkApproved
	}
	if req.LookFirst {
		if err := r.lookFirst(ctx); err != nil {
			return err
		}
	}
	r.copying = true
	return nil
}

// lookFirst checks the object that is at the destination key now, and makes the write conditional on it.
func (r *replacement) lookFirst(ctx context.Context) error {
	for try := 1; ; try++ {
		now, err := r.replacer.Current(ctx)
		if now == nil && err == nil {
			err = r.replacer.ApproveNew(ctx)
		}
		if now != nil && r.cond.Absent {
			err = r.verifier.checkListed(ctx)
		}
		if now != nil && err == nil {
			err = r.approve(ctx, r.Requests, now)
		}
		if !mayRenewCondition(err, try) {
			r.cond = r.conditionOn(now)
			return err
		}
	}
}

// approve returns nil if the object now may be overwritten.
func (r *replacement) approve(ctx context.Context, requests request.Client, now *store.Object) error {
	// The bandwidth reservation is meant for the copy itself.
	o := Overwrite{Source: &r.src, Existing: now, Requests: requests.WithReservation(nil)}
	if r.copying {
		o.copier = r.copier
	}
	approval, err := r.replacer.Approve(ctx, o)
	r.oneVersion = approval.OneVersion
	r.meta.rewrite = cmp.Or(approval.Rewrite, r.meta.rewrite)
	if approval.Compared != nil {
		r.res = Result{Source: *approval.Compared}
	}
	if approval.Keeps {
		r.res.Destination = *now
	}
	if err == nil {
		r.approved, r.verifier.previousFile = now, now.Identity
	}
	return err
}

// checkUnchanged emulates a conditional write on a file system by statting the destination again
// just before the rename.
func (r *replacement) checkUnchanged(ctx context.Context) error {
	if r.replaces() && r.Options.Destination.Abilities().WritesByRename() {
		if err := r.checkApproved(ctx); err != nil {
			return err
		}
	}
	return r.Lease.Check()
}

// checkApproved returns an error of class Precondition if the key has an object that the Replacer has not
// approved, and that this copy did not write.
func (r *replacement) checkApproved(ctx context.Context) error {
	now, err := r.replacer.Current(ctx)
	switch {
	case now == nil:
		return err
	case proof.SameVersion(r.verifier.damaged, now): // An earlier attempt of this copy wrote it.
		return nil
	case proof.SameVersion(r.approved, now) && hardlink.Untouched(r.approved, now):
		return nil
	}
	return &store.Error{Op: "put", Key: r.key, Class: store.Precondition, Err: errors.New("the destination object changed during the copy")}
}
