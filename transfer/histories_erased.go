package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// VersionOrigins looks up the versions that a job has written in its earlier records.
type VersionOrigins interface {
	// OriginOf returns the origin of the destination's version with the given key and ID.
	OriginOf(ctx context.Context, key, id string) (VersionOrigin, error)
}

// VersionOrigin describes a job's own copy of a version.
type VersionOrigin = history.Origin

// keyOrigins implements history.Origins.
type keyOrigins struct {
	records  VersionOrigins
	key      string
	reversed history.Switch // see Job.Switch
	// sourceRules is set if the source decides which versions of the key should exist.
	sourceRules bool
}

// originsOf returns nil unless the job is a migration with records.
func (t *taskRun) originsOf(key string) history.Origins {
	job := t.job
	records, ok := job.Entries.(VersionOrigins)
	if !ok || !job.Migrates {
		return nil
	}
	// After a switch, the old server may be cleared out. A move removes versions that are still wanted.
	return keyOrigins{records, key, job.Switch, !t.protectsKey(key) && job.MovedObjects == nil}
}

// MayBeErased implements history.Origins.
func (o keyOrigins) MayBeErased() bool { return o.sourceRules }

// OriginOf implements history.Origins. A version whose records cannot be read has no known origin, and stays.
func (o keyOrigins) OriginOf(ctx context.Context, id string) (history.Origin, error) {
	origin, err := o.records.OriginOf(ctx, o.key, id)
	isOriginal := false // An application wrote it at the old server.
	if origin.SourceID != "" && o.reversed != nil {
		isOriginal, err = o.reversed.WasCopied(ctx, &store.Version{Object: store.Object{Key: o.key}, ID: id})
	}
	switch {
	case request.IsAborted(err):
		return history.Origin{}, err
	case isOriginal, err != nil:
		return history.Origin{}, context.Cause(ctx)
	}
	return origin, nil
}
