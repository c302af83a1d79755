package jobservice

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxRepairKeys limits the key list of a repair, which is built in memory during one request.
const maxRepairKeys = 100_000

// Derive returns the command that submits a job that verifies base or, if check is not nil, repairs
// the differences that check found. The new job runs once and never deletes.
func (svc *Service) Derive(ctx context.Context, base, check *fsm.Job, wanted client.DerivedJob, nonce []byte) (fsm.SubmitJob, error) {
	cmd, err := svc.derive(ctx, base, nonce, func(spec *fsm.Spec) error {
		spec.ID = wanted.ID
		if check != nil {
			return svc.selectDifferences(ctx, spec, base, check)
		}
		job.MakeCheck(spec)
		spec.Verify = wanted.Verify
		return nil
	})
	if err != nil {
		return cmd, err
	}
	if check != nil {
		cmd.Derived.Check = &fsm.CheckRun{Job: check.ID, Nonce: check.Nonce, Finished: check.Finished}
	}
	return cmd, nil
}

// derive returns the command that submits a job that runs once, with the spec of base as change leaves it.
func (svc *Service) derive(ctx context.Context, base *fsm.Job, nonce []byte, change func(*fsm.Spec) error) (fsm.SubmitJob, error) {
	if base.Type != fsm.TypeCopy {
		return fsm.SubmitJob{}, api.InvalidJob(fmt.Errorf("job %s is not a copy job", base.ID))
	}
	// The name of a remote may stand for another store by now.
	if err := svc.Openable(base); err != nil {
		return fsm.SubmitJob{}, api.InvalidJob(err)
	}
	spec, err := svc.unsealSpec(base)
	if err != nil {
		return fsm.SubmitJob{}, err
	}
	spec.Schedule = fsm.Schedule{Zone: spec.Schedule.Zone} // The timetables still need it.
	spec.Watch, spec.StopAfter = fsm.WatchSpec{}, fsm.StopAfter{}
	if err := change(&spec); err != nil {
		return fsm.SubmitJob{}, err
	}
	described, err := job.DescribeUnsealed(base, &spec, svc.Sealer)
	if err != nil {
		return fsm.SubmitJob{}, err
	}
	text, err := json.Marshal(described)
	if err != nil {
		return fsm.SubmitJob{}, fmt.Errorf("encode job: %w", err)
	}
	cmd, err := svc.Submission(ctx, text, nonce)
	if err == nil {
		err = svc.inheritOrigin(ctx, &cmd, base, &spec)
	}
	cmd.Derived = &fsm.Derived{Job: base.ID, Nonce: base.Nonce, Generation: base.Generation}
	return cmd, err
}

// selectDifferences changes spec to copy the objects that check found to be missing or different.
func (svc *Service) selectDifferences(ctx context.Context, spec *fsm.Spec, base, check *fsm.Job) error {
	if strings.HasPrefix(spec.Source.URL, "file:") && spec.Versions == fsm.VersionsAll {
		// The migration of a directory has these keys from its preset, although it has no histories.
		spec.Versions, spec.Preserve.ObjectLock = "", false
		spec.Buckets, spec.Migration = fsm.BucketsSpec{}, fsm.MigrationSpec{}
	}
	if err := checkRepairable(spec, base, check); err != nil {
		return api.InvalidJob(err)
	}
	job.MakeRepair(spec)
	list := new(bytes.Buffer)
	if err := job.WriteRepairList(ctx, list, svc.Spool, check, false); err != nil {
		return fmt.Errorf("read the differences of job %s: %w", check.ID, err)
	}
	name, err := keylist.PackText(ctx, list, svc.Spool.Put)
	spec.Filter.KeysFrom, spec.List = "/repair.list", name[:]
	return err
}

func checkRepairable(spec *fsm.Spec, base, check *fsm.Job) error {
	checked, err := job.DecodeSpec(check)
	switch {
	case err != nil:
		return err
	case base.Cutover().Stage != "" || base.OpenAttempt() != nil:
		return errors.New("a job cannot be repaired once its cutover has begun, because the destination may have newer data")
	case spec.Buckets.All || spec.Versions == fsm.VersionsAll || strings.HasPrefix(spec.Source.URL, store.ListScheme+":"):
		return errors.New("a job with all buckets, all versions or a URL list cannot be repaired by key; run it again")
	case check.Type != fsm.TypeVerify || checked.Source.URL != spec.Source.URL || checked.Destination.URL != spec.Destination.URL:
		return fmt.Errorf("job %s does not verify the source and destination of job %s", check.ID, base.ID)
	case check.Derived != nil && !check.Derived.From(base):
		return fmt.Errorf("job %s verified another job; verify job %s again", check.ID, base.ID)
	case check.Derived != nil && !check.Derived.Current(base):
		return fmt.Errorf("job %s has changed since job %s verified it; verify it again", base.ID, check.ID)
	case !check.Rests() || job.Repairable(check) == 0:
		return fmt.Errorf("job %s has not finished, or found no missing or different objects", check.ID)
	case check.Counts.Failed > maxRepairKeys:
		return fmt.Errorf("more than %d objects differ; run the job with compare: always instead", maxRepairKeys)
	}
	return nil
}
