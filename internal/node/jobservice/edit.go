package jobservice

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

// Edit returns the change that replaces a job's spec with the job file in text. Secrets that are
// still masked in text keep their sealed values.
func (svc *Service) Edit(ctx context.Context, j *fsm.Job, text []byte) (api.Change, error) {
	stored, err := job.DecodeSpec(j)
	if err != nil {
		return api.Change{}, err
	}
	before, err := svc.unsealSpec(j)
	if err != nil {
		return api.Change{}, err
	}
	given, sides, err := svc.parse(ctx, text, &before)
	if err != nil {
		return api.Change{}, api.InvalidJob(err)
	}
	given.KeepAcceptingDeadLinks(stored.Source.URL, stored.Filter.KeysRequired)
	if given.Written("id") && given.ID != j.ID {
		return api.Change{}, api.InvalidJob(given.Fail("id", fmt.Sprintf("is %q, but the ID of job %s cannot be changed", given.ID, j.ID),
			"the current ID, or a new job submitted with ctl add"))
	}
	given, sides, err = job.KeepPreset(given, sides, before)
	if err != nil {
		return api.Change{}, err
	}
	spec := svc.specOf(given, sides)
	spec.ID, spec.Source.SingleKey = j.ID, before.Source.SingleKey
	job.KeepPatterns(&before.Filter, &spec.Filter)
	keepLostRemote(&before.Source, &spec.Source, sides.Source)
	keepLostRemote(before.Destination, spec.Destination, sides.Destination)
	if j.Pass > 0 {
		keepRemoteURLs(&before, &spec)
	}
	fields := changedRemotes(&before, &spec)
	for _, diff := range job.DiffSpecs(before, spec) {
		fields = append(fields, diff.Key)
	}
	renewed, err := svc.resealBoth(j, sides, &before, &spec)
	if err != nil {
		return api.Change{}, err
	}
	svc.sealURLs(j.ID, j.Nonce, sides.Source, &spec, &stored)
	fields = slices.Compact(slices.Sorted(slices.Values(append(fields, renewed...))))
	if err := checkMayEdit(api.IsAdmin(ctx), given, fields); err != nil {
		return api.Change{}, api.InvalidJob(err)
	}
	encoded, err := job.EncodeSpec(spec)
	if err != nil {
		return api.Change{}, err
	}
	c := api.Change{Fields: fields, Command: fsm.EditJob{
		Job: j.ID, Nonce: j.Nonce, Spec: encoded, Kind: spec.Type, Limits: job.LimitsOf(spec), Priority: spec.Priority,
		Renews: len(renewed)+len(changedRemotes(&before, &spec)) > 0,
	}}
	c.Command.Harmless = !slices.ContainsFunc(fields, func(key string) bool {
		return !conf.IsHarmless(key) && !strings.HasSuffix(key, ".remote") // only the credentials come from elsewhere
	})
	if err := svc.editOrigin(ctx, &c.Command, j, &before, &spec); err != nil {
		return api.Change{}, err
	}
	bound := dependsOnList(j) && job.ListChanged(before, spec)
	for _, f := range fields {
		if !job.EditableWhileRunning(f, &spec) {
			c.Rest = append(c.Rest, f)
		}
		keepsPlace := f == "source.url" && isSameList(before.Source.URL, spec.Source.URL)
		changesPlace := conf.IsIdentity(f) && !keepsPlace
		changesList := bound && job.IsListKey(f)
		if changesPlace || changesList {
			c.Places = append(c.Places, f)
		}
	}
	return c, nil
}

// dependsOnList reports whether a pass has read keys from the job's list and may still resume, in
// which case it would ignore a new list. A pass that found nothing starts from scratch when it is
// retried.
func dependsOnList(j *fsm.Job) bool {
	mayResume := j.State == fsm.Running || j.State == fsm.Paused || j.State == fsm.Failed
	return mayResume && !j.FoundNothing() && j.Counts.Listed > 0
}
