package job

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newTransferJob builds the engine's representation of a job, without its list or any per-pass
// state.
func newTransferJob(open *OpenedSides, spec fsm.Spec, selection *filter.Filter) *transfer.Job {
	job := &transfer.Job{
		ID: spec.ID, Type: spec.Type, Stores: transfer.Stores{Source: open.source.Reader()},
		Options: transfer.Options{
			SingleKey: open.source.single, Filter: selection, Compare: compareRule(&spec),
			Verify: spec.Verify, Metadata: spec.Preserve.Metadata, Keep: preserveOf(spec.Preserve),
			Archived: spec.Archived, RestoreDays: spec.Restore.Days, RestoreSpeed: spec.Restore.Speed,
			PartsFrom: spec.Multipart.Threshold, PartSize: spec.Multipart.PartSize,
			NoServerSideCopy: spec.NoServerSideCopy, StopOnError: spec.OnError == conf.OnErrorStop,
			RemoveStaleMarkers: spec.RemoveStaleMarkers, Deletes: deletesOf(spec.Delete),
			Update: spec.Update, BackupDir: spec.BackupDir, RecordMD5: spec.RecordMD5,
			CutObjects: spec.Task.Objects, CutBytes: spec.Task.Bytes,
			HostLimits: hostlimit.Settings{Connections: spec.Limits.HostConnections, Requests: spec.Limits.HostRequests},
		},
		PassState: transfer.PassState{PassStart: time.Now().Add(open.source.clockOffset())},
	}
	job.Requested = requestedOf(&spec)
	if spec.Filter.KeysRequired {
		job.MissingReasons = []string{"socket", "pipe", "device"}
		if !open.source.at.Options.Has("links") { // With links=skip, the user has asked to leave them out.
			job.MissingReasons = append(job.MissingReasons, store.ReasonSymlink)
		}
	}
	job.KeepNewer = spec.Migration.KeepNewer
	job.Revives = spec.Migration.Revives(open.source.at.Bucket)
	job.HideNewerVersions = spec.Migration.HideNewer
	// Settings that depend on tags must wait for the same pass.
	job.DeferTags = spec.Migration.DeferTags && spec.Buckets.LateSettings == fsm.LateAtCutover
	job.Move = moveOf(spec.Move)
	job.Keep.AccessTimes = spec.Migration.SameObjects && !spec.Move.Enabled
	job.Keep.OptionalTags = spec.Unsupported == fsm.UnsupportedSkip
	if open.source.snapshot == nil { // A snapshot leaves no versions behind.
		job.SourceBucket = open.source.Bucket
	}
	job.Filter.PassStart = job.PassStart
	job.Filter.Reserved = []string{spec.Delete.Trash, spec.BackupDir}
	if spec.Move.Enabled {
		job.Filter.Unreserved = isEarlierBackup
	}
	if spec.VerifyUntil != 0 {
		job.Filter.Until = time.Unix(0, spec.VerifyUntil)
	}
	if open.Destination != nil {
		job.Destination, job.WriteOnly = open.Destination.Store, open.Destination.WriteOnly()
		job.DestinationBucket = open.Destination.Bucket
		job.CopiesPolicy = slices.Contains(spec.Buckets.Settings, fsm.SettingPolicy) &&
			handlesPolicy(open.source.Store) && handlesPolicy(open.Destination.Store)
		job.Skew = open.Destination.clockOffset() - open.source.clockOffset()
		if job.Move != nil {
			job.Move.Remedies = lossRemedies(job)
		}
	}
	return job
}

func handlesPolicy(s store.Source) bool {
	settings, ok := s.(store.BucketConfigurer)
	return ok && settings.HandlesConfig(store.ConfigPolicy)
}

// TransferJob builds the engine's representation of a job, checks it against the opened stores, and
// opens its list if it has one.
func (a *Env) TransferJob(ctx context.Context, open *OpenedSides, ends Sides, spec fsm.Spec, spool transfer.Spool) (*transfer.Job, error) {
	selection, err := filterOf(&spec)
	if err != nil {
		return nil, &sideError{ends.Source, &store.Error{Op: "open", Class: store.Misconfigured, Err: err}}
	}
	if err := checkOverlapHere(a.Stores, ends, spec, open.source.single); err != nil {
		return nil, err
	}
	if spec.At != 0 && open.source.snapshot == nil {
		return nil, errNoSnapshot
	}
	if spec.Watch.Enabled() && open.source.single != nil {
		return nil, errWatchesObject
	}
	job := newTransferJob(open, spec, selection)
	job.Logs = filter.Logs{Patterns: spec.LogFiles, Root: ends.Source.At.Path}
	keepApart(a.Stores, job, ends, &spec)
	if err := rename(ctx, job, ends, &spec); err != nil {
		return nil, err
	}
	if open.Destination != nil && spec.Type == fsm.TypeCopy {
		if err := checkSupported(ends.Destination, open.Destination.Store, job.Keep.Class, job.PartSize); err != nil {
			return nil, err
		}
		if err := a.checkSaveDirs(ctx, open, ends.Destination, spec); err != nil {
			return nil, err
		}
	}
	if job.Requested != nil {
		if err := checkRequested(ctx, open.Destination, &spec); err != nil {
			return nil, ends.Destination.WrapError(err)
		}
	}
	if err := chooseMode(ctx, job, open, ends, spec); err != nil {
		return nil, err
	}
	if err := chooseSameness(ctx, job, open, &spec); err != nil {
		return nil, ends.Destination.WrapError(err)
	}
	a.protectUnversioned(job, open.source)
	if err := a.excludeMarked(ctx, job, spec.Filter.ExcludeIfPresent); err != nil {
		return nil, err
	}
	if err := a.excludeIntended(ctx, job, &spec); err != nil {
		return nil, ends.Source.WrapError(err)
	}
	if a.OnFilter != nil {
		a.OnFilter(job.Filter)
	}
	job.SourceEndpoint, job.DestinationEndpoint = ends.Source.endpoint(), ends.Destination.endpoint()
	job.SourceBucketName = ends.Source.At.Bucket
	job.OnSnapshots = a.snapshotWarner(ends.Source.At.Path)
	if ends.Destination != nil {
		job.DestinationBucketName = ends.Destination.At.Bucket
		if m := job.Move; m != nil {
			m.From, m.To = job.SourceBucketName+"/"+ends.Source.At.Path, job.DestinationBucketName+"/"+ends.Destination.At.Path
			m.OnLeftover = a.warnOfLeftovers()
		}
	}
	list := listOfSpec(spec, ends)
	if list == nil {
		return job, nil
	}
	if job.SingleKey != nil {
		return nil, &store.Error{Op: "open", Class: store.Misconfigured, Err: errors.New(
			"filter.keys_from cannot be used when the source is a single object; omit the list, or name the directory")}
	}
	job.List = &keylist.List{URLs: list.URLs}
	switch {
	case len(spec.List) == sha256.Size && spool != nil:
		job.List.Text = keylist.SpoolText(spool, [32]byte(spec.List))
		return job, nil
	case list.Local():
		// ReadList has already printed the warnings.
		loaded, err := a.loadList(ctx, list, list.text(), ends.Source)
		job.List.Text = loaded.text
		return job, err
	}
	return job, a.openList(ctx, job.List, list, ends.Source)
}

// preserveOf converts a job's preserve settings to the engine's representation.
func preserveOf(p fsm.Preserve) transfer.Preserve {
	k := transfer.Preserve{Tags: p.Tags, Access: p.ACL, Encryption: p.Encryption, AlwaysMTime: p.MTime == "always", Owner: p.Owner,
		ContentType: !p.NoContentType, HardLinks: p.HardLinks, Xattrs: p.Xattrs, DirTimes: p.DirTimes, Redirects: p.Redirects, Refresh: p.Refresh,
		MediaTypes: p.MediaTypes, UploadTime: p.MTime == "upload", MD5: p.MD5 || p.MD5Hex, MD5Hex: p.MD5Hex}
	switch p.StorageClass {
	case "", conf.ClassDefault:
	case conf.ClassKeep:
		k.SourceClass = true
	default:
		k.Class = p.StorageClass
	}
	return k
}

// deletesOf converts a job's delete settings to the engine's representation. It returns nil if
// deletion is off.
func deletesOf(d fsm.DeleteSpec) *transfer.Deletes {
	if d.Mode == "" {
		return nil
	}
	return &transfer.Deletes{
		Apply: d.Mode == conf.DeleteApply, Trash: d.Trash, Excluded: d.Excluded, PruneDirs: d.PruneDirs, AllowEmpty: d.AllowEmpty,
	}
}

// ageOf converts an age limit to the engine's representation.
func ageOf(a fsm.Age) filter.Age {
	if a.At != 0 {
		return filter.Age{At: time.Unix(0, a.At)}
	}
	return filter.Age{Duration: time.Duration(a.Nanos)}
}

// filterOf converts a job's filter settings to the engine's representation.
func filterOf(spec *fsm.Spec) (*filter.Filter, error) {
	f, err := conf.CompilePatterns(spec)
	if err != nil {
		return nil, fmt.Errorf("filter: %w", err)
	}
	limits := &spec.Filter
	f.MinSize, f.MaxSize, f.MinAge, f.MaxAge = limits.MinSize, limits.MaxSize, ageOf(limits.MinAge), ageOf(limits.MaxAge)
	f.NoDirMarkers = limits.NoDirMarkers
	if limits.Since != 0 {
		f.Since = time.Unix(0, limits.Since)
	}
	return f, nil
}
