package bucketsetup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxReason is the maximum length of a setting's reason in bytes. Each one is kept in the state.
const maxReason = 400

// handles reports whether Brigade can read and write a setting in this kind of store.
func (side *Side) handles(name string) bool {
	c, ok := side.Store.(store.BucketConfigurer)
	return ok && c.HandlesConfig(setting.ConfigOf(name))
}

// unhandled returns the reason for a setting that side does not handle.
func (side *Side) unhandled() string { return "not supported for " + side.At.Scheme + " locations" }

func (s *setup) readSource(ctx context.Context, name string) (setting.Value, error) {
	if s.Source.Bucket == nil {
		s.Source.Bucket = survey.NewBucket(s.Source.Store, s.Retry)
	}
	v, err := s.Source.Bucket.Setting(ctx, name)
	s.atSource.note(name, v.Digest)
	return v, s.Source.WrapError(err)
}

func (s *setup) readDestination(ctx context.Context, name string) (setting.Value, error) {
	bucket := s.Destination.Bucket
	if bucket == nil { // The job's own writes would outdate remembered documents.
		bucket = survey.NewBucket(s.Destination.Store, func(ctx context.Context, operation func() error) error {
			return s.retry(ctx, &s.Destination, operation)
		})
	}
	v, err := bucket.Setting(ctx, name)
	s.atDestination.note(name, v.Digest)
	return v, s.Destination.WrapError(err)
}

// adapt calls setting.Adapt for the job.
func (s *setup) adapt(name string, v setting.Value) (adapted setting.Value, change string, err error) {
	from, to := s.Source.At, s.Destination.At
	namesKeys := isLate(name) && name != fsm.SettingRetention
	if v.IsSet() && namesKeys && strings.TrimSuffix(from.Path, "/") != strings.TrimSuffix(to.Path, "/") {
		return setting.Value{}, "", errOtherPrefix
	}
	return setting.Adapt(name, v, setting.Move{From: from.Bucket, To: to.Bucket, Histories: s.Spec.Versions == fsm.VersionsAll})
}

func isLate(name string) bool { return slices.Contains(fsm.LateSettings(), name) }

// reasonOf returns the reason for a failed request, without the location that the report already names.
func reasonOf(summary string, err error) string {
	text := err.Error()
	if e, ok := errors.AsType[*store.Error](err); ok {
		plain := *e
		plain.RequestID = ""
		text = plain.Plain()
	}
	return clip.Fit(clip.OneLine(summary+": "+text), maxReason, "…")
}
