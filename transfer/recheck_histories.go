package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// checkHistory checks the record of a history or of one of its entries. Each version gets a finding.
// The history gets one only if it has changed, which also covers its delete markers.
func (c *Recheck) checkHistory(ctx context.Context, r *record.Record) error {
	if e := r.Entry; e != nil && (e.Marker || e.SourceID == "") {
		return nil
	}
	found, by, err := c.compareHistory(ctx, r)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, new(*history.Difference)):
		found, by = FoundDiffers, err.Error()
	case store.ClassOf(err) == store.NotFound:
		found, by = FoundMissing, "not found"
	case err != nil:
		found, by = FoundUnreadable, err.Error()
	}
	if r.Entry != nil {
		by = fmt.Sprintf("version %q: %s", r.Entry.DestinationID, by)
	}
	if found != "" {
		c.report(r.RawKey(), found, by)
	}
	return nil
}

func (c *Recheck) compareHistory(ctx context.Context, r *record.Record) (Finding, string, error) {
	versioned, ok := c.Destination.(store.VersionSource)
	if !ok {
		return FoundUnreadable, "the report has versions, which this type of store cannot list", nil
	}
	requests := c.env.requests
	if r.Entry != nil {
		if err := history.CheckLock(ctx, requests.Destination(), versioned, r); err != nil {
			return "", "", err
		}
		view := versioned.AtVersion(r.RawKey(), r.Entry.DestinationID)
		one := Recheck{Destination: view, Reread: c.Reread, env: c.env.with(requests.WithStores(nil, view))}
		return one.compare(ctx, r, nil)
	}
	if r.History.Versions+r.History.Markers == 0 {
		return "", "", nil // the destination stores none of the entries
	}
	now, err := requests.WithStores(nil, history.NewKeys(versioned)).Destination().Stat(ctx, r.RawKey())
	if err == nil && now.Err == nil && now.ETag != r.ETag {
		return FoundDiffers, "versions or delete markers have been added, changed or removed", nil
	}
	return "", "", errors.Join(err, now.Err)
}
