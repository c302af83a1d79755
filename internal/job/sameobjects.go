package job

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// chooseSameness applies migration.same_objects to a job whose mode has been chosen. ETags and times
// concern only copies between buckets.
func chooseSameness(ctx context.Context, job *transfer.Job, open *OpenedSides, spec *fsm.Spec) error {
	isBucket := func(s store.Source) bool {
		return !s.Abilities().KeepsModTime() && s.Abilities().Scheme != store.ListScheme
	}
	job.Same.Wanted = spec.Migration.SameObjects && job.Type == transfer.TypeCopy && job.Move == nil &&
		isBucket(job.Source) && isBucket(job.Destination)
	job.Same.AllKinds = spec.Migration.SameObjects && job.Move == nil
	server, ok := job.Destination.(interface{ MayStamp() bool })
	if ok && job.Same.Wanted && open.Destination.unlisted {
		_, _ = job.Destination.Check(ctx) // The bucket may be missing, but the response names the server.
	}
	if !job.Same.Wanted || !ok || !server.MayStamp() {
		return nil
	}
	if job.Histories != nil {
		job.Same.VersionStamps = true
		return nil
	}
	facts, err := open.Destination.Bucket.Versioning(ctx)
	if store.ClassOf(err).MayPass() {
		return err // Otherwise some copies would get new times without notice.
	}
	job.Same.Stamps = err == nil && !survey.State(&facts).HasHistory()
	return nil
}
