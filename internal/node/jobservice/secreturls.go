package jobservice

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// unsealSpec calls job.UnsealSpec with the node's sealer.
func (svc *Service) unsealSpec(j *fsm.Job) (fsm.Spec, error) {
	return job.UnsealSpec(j, func() (*keyring.Sealer, error) { return svc.Sealer, nil })
}

// sealURLs calls job.Sealing.Hide with the node's sealer.
func (svc *Service) sealURLs(id string, nonce []byte, source *job.Side, spec, before *fsm.Spec) {
	job.Sealing{Sealer: svc.Sealer, Job: id, Nonce: nonce, Side: source}.Hide(spec, before)
}

// sealURLsCommand returns the command that seals the URLs of a job that was stored with plain-text
// URLs. needed is false if there is nothing to seal.
func (svc *Service) sealURLsCommand(j *fsm.Job) (cmd fsm.EditJob, needed bool, err error) {
	stored, err := job.DecodeSpec(j)
	if err != nil || job.RedactedURL(stored.Source.URL) == stored.Source.URL && store.RedactURLs(stored.Filter.KeysFrom) == stored.Filter.KeysFrom {
		return cmd, false, err
	}
	spec, err := svc.unsealSpec(j) // An earlier version may have sealed only part of the URL.
	if err != nil {
		return cmd, false, err
	}
	source, err := job.StoredSide(j, store.RoleSource, &spec.Source)
	if err != nil {
		return cmd, false, err
	}
	svc.sealURLs(j.ID, j.Nonce, source, &spec, &stored)
	text, err := job.EncodeSpec(spec)
	if err != nil {
		return cmd, false, err
	}
	base := j.SpecHash()
	return fsm.EditJob{
		Job: j.ID, Nonce: j.Nonce, Base: base[:], Spec: text, Kind: j.Type, Limits: j.Limits, Priority: j.Priority, Scope: fsm.EditLive,
		Harmless: true,
	}, true, nil
}

// restoreListURLs replaces the masked parts of the list URLs in an edited job file with their
// stored values. Those secrets belong to one list, so a new job or a different list must supply the
// complete URL.
func restoreListURLs(j *conf.Job, before *fsm.Spec) error {
	const masked = "is masked (***), and the hidden value belongs to a different list"
	if before == nil {
		before = &fsm.Spec{}
	}
	var ok bool
	if j.Filter.KeysFrom, ok = store.Unhide(j.Filter.KeysFrom, before.Filter.KeysFrom); !ok {
		return j.Fail("filter.keys_from", "part of the URL "+masked, "the complete URL")
	}
	at, err := store.Parse(j.Source.URL)
	if err != nil || at.Scheme != store.ListScheme {
		return nil // An invalid URL is reported later, during validation.
	}
	var was store.Location
	if old, err := store.Parse(before.Source.URL); err == nil && old.Scheme == store.ListScheme && bytes.Equal(job.UploadedList(j.List), before.List) {
		was = old
	}
	whole, part := at.Unhide(was)
	if part != "" {
		return j.Fail("source.url", part+" "+masked, "the complete URL")
	}
	if text := whole.String(); text != at.String() {
		j.Source.URL = text
	}
	return nil
}

// sealURLsEvery is the interval between checks for jobs with plain-text URLs.
const sealURLsEvery = time.Second

// RunURLSealing seals the URLs of jobs that the first release stored in plain text. It
// acts only while this node is the leader, checks each spec once, and runs until ctx ends.
func (svc *Service) RunURLSealing(ctx context.Context) {
	// checked identifies each job's spec by its address, because the state replaces a spec instead
	// of modifying it.
	checked := map[string]*byte{}
	logged := map[string]bool{} // jobs for which a failure has been logged
	for range svc.Replica.LeaderTicks(ctx, sealURLsEvery) {
		var jobs []*fsm.Job
		svc.Machine.Read(func(s *fsm.State) { jobs = s.Jobs() })
		now := make(map[string]*byte, len(jobs))
		for _, job := range jobs {
			if len(job.Spec) == 0 {
				continue
			}
			if checked[job.ID] != &job.Spec[0] {
				if err := svc.sealJobURLs(ctx, job); err != nil {
					if ctx.Err() == nil && !logged[job.ID] {
						logged[job.ID] = true
						svc.Replica.Logger.Warn("cannot encrypt the URL of a list, will retry; until then it is stored in plain text", "job", job.ID, "error", err)
					}
					continue
				}
			}
			now[job.ID] = &job.Spec[0]
		}
		checked = now
	}
}

// sealJobURLs seals the URLs of one job. If the job changes concurrently, the next check handles
// it.
func (svc *Service) sealJobURLs(ctx context.Context, job *fsm.Job) error {
	cmd, needed, err := svc.sealURLsCommand(job)
	if err != nil || !needed {
		return err
	}
	err = svc.Replica.Propose(ctx, cmd)
	if errors.Is(err, fsm.ErrOutdated) || errors.Is(err, fsm.ErrNoJob) {
		return nil
	}
	return err
}
