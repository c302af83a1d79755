package bucketsetup

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const onlyDestinationPublic = "the destination bucket has a public policy, but the source does not"

// checkTags returns an error if a setting depends on object tags that the copies may lack.
func (s *setup) checkTags(name string, v setting.Value) error {
	switch {
	case !setting.UsesObjectTags(name, v):
	case !s.Destination.Store.Abilities().Tags:
		return errors.New("it depends on object tags, which the destination does not store")
	case s.state.Untagged || !s.Spec.Preserve.Tags:
		return errors.New("it depends on object tags, which requires preserve.tags=true in every pass of the job")
	}
	return nil
}

// checkInstalledPolicy rejects a pass that would add untagged objects under a policy that the job
// has copied and that depends on tags.
func (s *setup) checkInstalledPolicy(ctx context.Context) error {
	const name = fsm.SettingPolicy
	if s.Spec.Preserve.Tags || s.lastOutcome(name).Digest == "" {
		return nil
	}
	got, err := s.readDestination(ctx, name)
	if interrupts(err) {
		return err
	}
	if !setting.UsesObjectTags(name, got) {
		return nil
	}
	return s.Destination.WrapError(&store.Error{
		Op: "configure bucket", Class: store.Misconfigured, Hint: "set preserve.tags=true",
		Err: errors.New("the bucket's policy depends on object tags, which this pass would not copy"),
	})
}

// exposesSource reports whether only the destination has a public policy. It returns false if a
// policy cannot be read, because the job does not need that permission.
func (s *setup) exposesSource(ctx context.Context) bool {
	const name = fsm.SettingPolicy
	if len(s.Spec.Buckets.Settings) == 0 || !s.Source.handles(name) || !s.Destination.handles(name) {
		return false
	}
	if got, err := s.readDestination(ctx, name); err != nil || !setting.IsPublic(got) {
		return false
	}
	source, err := s.readSource(ctx, name)
	return err == nil && !setting.IsPublic(source)
}

// Preview describes the settings that would expose or delete copied objects. It writes nothing, and
// uses only the spec, the sides and Retry of cfg. creates is set if the job would create the bucket.
func Preview(ctx context.Context, cfg Config, creates bool) (notes []string) {
	s := &setup{Config: cfg, documents: map[store.BucketConfig][]byte{}}
	condition := ""
	if !creates {
		condition = ", if this job created it"
		if s.exposesSource(ctx) {
			notes = append(notes, onlyDestinationPublic)
		}
	}
	for _, name := range []string{fsm.SettingPolicy, fsm.SettingLifecycle} {
		if !s.wants(name) || !s.Source.handles(name) || !s.Destination.handles(name) {
			continue
		}
		v, err := s.readSource(ctx, name)
		if err == nil {
			v, _, err = s.adapt(name, v)
		}
		if err == nil {
			err = s.checkTags(name, v)
		}
		switch {
		case err != nil:
			notes = append(notes, reasonOf(name+" would not be copied", err))
		case name == fsm.SettingPolicy && setting.IsPublic(v):
			notes = append(notes, "would get a public policy"+condition)
		case name == fsm.SettingLifecycle && v.IsSet():
			notes = append(notes, "would get lifecycle rules"+condition)
		}
	}
	return notes
}
