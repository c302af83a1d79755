package bucketsetup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/clip"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup/setting"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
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

// read returns a setting of a side that handles it. Documents are taken from cache and added to it.
func (s *setup) read(ctx context.Context, side *Side, name string, cache map[store.BucketConfig][]byte) (setting.Value, error) {
	config := setting.ConfigOf(name)
	document, cached := cache[config]
	if !cached {
		err := s.retry(ctx, side, func() (err error) {
			document, err = side.Store.(store.BucketConfigurer).ReadConfig(ctx, config)
			return err
		})
		if errors.Is(err, errors.ErrUnsupported) {
			return setting.Value{Unsupported: true}, nil
		}
		if err != nil {
			return setting.Value{}, side.WrapError(err)
		}
		cache[config] = document
	}
	v, err := setting.Parse(name, document)
	if err != nil {
		return v, side.WrapError(&store.Error{Op: "get " + string(config), Class: store.Permanent, Err: err})
	}
	return v, nil
}

func (s *setup) readSource(ctx context.Context, name string) (setting.Value, error) {
	return s.read(ctx, &s.Source, name, s.documents)
}

func (s *setup) readDestination(ctx context.Context, name string) (setting.Value, error) {
	return s.read(ctx, &s.Destination, name, map[store.BucketConfig][]byte{})
}

// adapt calls setting.Adapt for the job.
func (s *setup) adapt(name string, v setting.Value) (adapted setting.Value, change string, err error) {
	from, to := s.Source.At, s.Destination.At
	namesKeys := isLate(name) && name != fsm.SettingRetention
	if v.IsSet() && namesKeys && strings.TrimSuffix(from.Path, "/") != strings.TrimSuffix(to.Path, "/") {
		return setting.Value{}, "", errors.New(leftbehind.Reason(leftbehind.CauseOtherPrefix))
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
