package job

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// SpecOf converts a job's configuration to the spec that the cluster stores. The spec does not
// include credentials.
func SpecOf(stores store.Registry, job *conf.Job, s Sides) fsm.Spec {
	spec := job.Spec
	spec.Version, spec.List = fsm.SpecVersion, UploadedList(job.List)
	spec.Buckets = job.BucketsWithDefaults()
	spec.Source = fsm.Side{URL: storedURL(s.Source, job.List != ""), Remote: s.Source.Remote, CustomerKey: s.Source.CustomerKey != ""}
	spec.Filter = job.PatternSpec()
	f := &spec.Filter
	f.MinSize, f.MaxSize, f.MinAge, f.MaxAge = job.Filter.MinSize, job.Filter.MaxSize, job.Filter.MinAge, job.Filter.MaxAge
	f.KeysFrom, f.KeysRequired = keysFromURL(job.Filter.KeysFrom, s.Source), job.RequiresKeys()
	f.ExcludeIfPresent, f.ExcludePaths, f.NoDirMarkers = job.Filter.ExcludeIfPresent, job.Filter.ExcludePaths, job.Filter.NoDirMarkers
	// Defaults that have no effect are not stored, so that the spec equals one stored by an older
	// version.
	if spec.Archived != "restore" {
		spec.Restore = fsm.RestoreSpec{}
	}
	if spec.Archived == "fail" {
		spec.Archived = ""
	}
	if !spec.Watch.Enabled() {
		spec.Watch = fsm.WatchSpec{}
	}
	if !spec.Move.Enabled {
		spec.Move = fsm.MoveSpec{}
	}
	if spec.Delete.Mode == "" {
		// Keep the trash directory, so that the job does not copy into it even while deletion is
		// off.
		spec.Delete = fsm.DeleteSpec{Trash: spec.Delete.Trash}
	}
	if !job.Filter.Since.IsZero() {
		spec.Filter.Since = job.Filter.Since.UnixNano()
	}
	if job.Type == fsm.TypeVerify && !job.VerifyUntil.IsZero() {
		spec.VerifyUntil = max(1, job.VerifyUntil.UnixNano()) // 0 would mean no limit
	}
	spec.Source.Subdirs = spec.Buckets.All && s.Source.At.Scheme == "file"
	if s.Destination != nil {
		spec.Destination = &fsm.Side{URL: s.Destination.At.String(), Remote: s.Destination.Remote}
		spec.Destination.CustomerKey = s.Destination.CustomerKey != ""
		if name := s.Destination.Name; name != "" {
			spec.Destination.SingleKey = &name
		}
		spec.Destination.Subdirs = spec.Buckets.All && s.Destination.At.Scheme == "file"
		if spec.Buckets.All && s.sharesBucket() {
			spec.Destination.Subdirs = true
			spec.Buckets = sharedBucketSpec(spec.Buckets, s.Destination.At.Bucket, s.sameServer(stores))
		}
	}
	return spec
}

// DecodeSpec decodes a stored job's spec. It returns an error if the spec's version is not
// supported.
func DecodeSpec(job *fsm.Job) (fsm.Spec, error) {
	var spec fsm.Spec
	if err := json.Unmarshal(job.Spec, &spec); err != nil {
		return fsm.Spec{}, fmt.Errorf("read the configuration of job %s: %w", job.ID, err)
	}
	if spec.Version < 1 || spec.Version > fsm.SpecVersion {
		return fsm.Spec{}, fmt.Errorf("read the configuration of job %s: format version %d is not supported by this version of Brigade", job.ID, spec.Version)
	}
	return spec, nil
}

// LimitsOf extracts from spec the settings that the state machine enforces, such as limits on
// failures, deletions, bandwidth and requests. An explicit max_failures applies regardless of the
// percentage of objects that failed.
func LimitsOf(spec fsm.Spec) (limits fsm.JobLimits) {
	if spec.MaxFailures != 0 {
		limits.MaxFailures, limits.MaxFailuresPercent = spec.MaxFailures, 1e-9
	}
	limits.Retries, limits.StopOnError = spec.Retries, spec.OnError == conf.OnErrorStop
	limits.AwaitArchived, limits.Schedule = spec.Archived == "restore", spec.Schedule
	limits.Window, limits.StopAfter = spec.Window, spec.StopAfter
	limits.Placement, limits.Watch, limits.KeysRequired = spec.Placement, spec.Watch, spec.Filter.KeysRequired
	limits.Move, limits.RequireMatch = spec.Move.Enabled, spec.RequireMatch
	if spec.Delete.Mode == conf.DeleteApply {
		// The value was validated at submission. If it were invalid, the result 0 would delete
		// nothing.
		percent, _ := conf.ParseShare(spec.Delete.MaxShare)
		limits.Delete = fsm.DeleteLimits{Apply: true, Max: spec.Delete.Max, Percent: percent}
		limits.Delete.Allowance, limits.Delete.AllowEmpty = spec.Delete.Allowance, spec.Delete.AllowEmpty
		limits.Delete.Strict = spec.Delete.Strict
	}
	// Both were validated at submission. An empty string means no limit.
	limits.Bandwidth, _ = fsm.ParseBandwidth(spec.Limits.Bandwidth)
	limits.Requests, _ = fsm.ParseRequests(spec.Limits.Requests)
	limits.HostConnections, limits.HostRequests = spec.Limits.HostConnections, spec.Limits.HostRequests
	return limits
}

// takeLimits copies the keys that a run can change without starting a new pass. The key table must
// declare each of them harmless.
func takeLimits(spec, from *fsm.Spec) {
	spec.Limits, spec.Retries, spec.OnError = from.Limits, from.Retries, from.OnError
	spec.Window, spec.StopAfter = from.Window, from.StopAfter
}

// LimitsCommand returns the command that gives job the limits, watch and schedule of want. changes is
// false if the job already has these values.
func LimitsCommand(job *fsm.Job, want fsm.Spec) (cmd fsm.SetJobLimits, changes bool, err error) {
	spec, err := DecodeSpec(job)
	before := spec
	takeLimits(&spec, &want)
	spec.Watch, spec.Schedule = want.Watch, want.Schedule
	if err != nil || reflect.DeepEqual(spec, before) {
		return cmd, false, err
	}
	text, err := EncodeSpec(spec)
	if err != nil {
		return cmd, false, err
	}
	return fsm.SetJobLimits{Job: job.ID, Nonce: job.Nonce, Spec: text, Limits: LimitsOf(spec)}, true, nil
}

// NewNonce returns a random value that identifies a job throughout its lifetime.
func NewNonce() ([]byte, error) {
	nonce := make([]byte, 16)
	if _, err := rand.Read(nonce); err != nil {
		return nil, fmt.Errorf("generate nonce: %w", err)
	}
	return nonce, nil
}
