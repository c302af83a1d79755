package job

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// withoutUnsupported implements unsupported: skip. It returns the spec without the versions and locks
// that one of the open stores cannot handle, which the pass then reports as left behind. A bucket
// whose configuration cannot be read is an error, because a plain copy could spoil a history.
func (a *Env) withoutUnsupported(ctx context.Context, open *OpenedSides, ends Sides, spec fsm.Spec) (fsm.Spec, error) {
	if spec.Unsupported != fsm.UnsupportedSkip || spec.Versions != fsm.VersionsAll || open.Destination == nil {
		return spec, nil
	}
	from, to := open.source.Store, open.Destination.Store
	_, reads := from.(store.VersionSource)
	_, writes := to.(store.VersionDestination)
	_, readsLocks := from.(store.VersionLocker)
	_, writesLocks := to.(store.VersionLocker)
	versions, locks := reads && writes, readsLocks && writesLocks && spec.Preserve.ObjectLock
	// A bucket that the job has yet to create is expected to accept the source's settings.
	if versions && !open.Destination.WriteOnly() {
		err := a.retry(ctx, func() error {
			state, err := to.(store.VersionDestination).VersionState(ctx)
			versions = state.HasHistory()
			return err
		})
		if err == nil && versions && locks {
			err = a.retry(ctx, func() error {
				lockable, err := to.(store.VersionLocker).HasObjectLock(ctx)
				locks = lockable || err != nil // That matters only if the source has locks.
				if store.IsDenied(err) {
					return nil
				}
				return err
			})
		}
		if err != nil {
			return spec, ends.Destination.WrapError(err)
		}
	}
	if !versions {
		spec.Versions = ""
	}
	spec.Preserve.ObjectLock = versions && locks
	return spec, nil
}
