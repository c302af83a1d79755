package job

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/change/files"
	"github.com/bucketbrigade/brigade/internal/change/minio"
	"github.com/bucketbrigade/brigade/internal/change/sqs"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	places "github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// relistenInterval is how often a job that may not listen to MinIO tries again.
const relistenInterval = time.Minute

// subscription is one call of Env.Watch.
type subscription struct {
	env     *Env
	job     *fsm.Job
	source  *Side
	scope   change.Scope
	sink    change.Sink
	checker change.Checker // nil if the sink takes no findings about the source

	versions bool // the job copies the whole history of each key
	toFiles  bool // the destination is a file system
}

// Watch subscribes to the changes at a job's source, and blocks until ctx ends or the subscription
// breaks. It always returns an error. The source in sides must have its credentials.
func (a *Env) Watch(ctx context.Context, sides Sides, j *fsm.Job, sink change.Sink) error {
	spec, err := DecodeSpec(j)
	if err != nil {
		return err
	}
	checker, _ := sink.(change.Checker)
	subscribe := func(ctx context.Context, sink change.Sink) error {
		s := subscription{env: a, job: j, source: sides.Source, scope: passScope(a.Stores, sides, j, &spec), sink: sink, checker: checker}
		s.versions = spec.Versions == fsm.VersionsAll
		s.toFiles = sides.Destination != nil && sides.Destination.At.Scheme == "file"
		return s.run(ctx, spec.Delete.Mode != "")
	}
	to := sides.Destination
	if to == nil || to.At.Scheme != "file" {
		return subscribe(ctx, sink)
	}
	// A link may have changed since the job was submitted, and nothing may be created in the source.
	if err := checkOverlapHere(a.Stores, sides, spec, nil); err != nil {
		return err
	}
	if err := a.createDestination(ctx, sides, j, &spec); err != nil {
		return to.WrapError(err)
	}
	return files.HoldDestination(ctx, nativePath(to.At.Path), sink, subscribe)
}

// createDestination creates a missing destination directory as the job's first write would. It fails
// if this node does not see the job's mount, so that the subscription moves to a node that does.
func (a *Env) createDestination(ctx context.Context, sides Sides, j *fsm.Job, spec *fsm.Spec) error {
	recorded, err := places.Read(j.Places)
	if err != nil {
		return err
	}
	var permissions store.PermissionSource
	var owners store.Owned
	if from := sides.Source; from.At.Scheme == "file" {
		source, err := file.Open(ctx, store.Config{Location: from.At, Role: store.RoleSource, Guard: a.Own})
		if err != nil {
			return err
		}
		defer func() { _ = source.Close() }() // It was only read.
		permissions, _ = source.(store.PermissionSource)
		if work := (&transfer.Job{Options: transfer.Options{Keep: preserveOf(spec.Preserve), Move: moveOf(spec.Move)}}); work.KeepsDirOwners() {
			owners, _ = source.(store.Owned)
		}
	}
	cfg := store.Config{Location: sides.Destination.At, Role: store.RoleDestination, Guard: a.Own}
	transfer.AwaitSubmission(time.Unix(0, j.Submitted))
	return file.CreateRoot(ctx, cfg, recorded.Destination, permissions, owners)
}

// run subscribes to the kind of events that the job and its source call for. The argument deletes is
// true if the job must also learn of removed objects.
func (s subscription) run(ctx context.Context, deletes bool) error {
	j := s.job
	watch, at := j.Limits.Watch, s.source.At
	switch {
	case watch.Source == fsm.WatchPoll:
		return s.unavailable(ctx, "watch.source is poll")
	case watch.Source == fsm.WatchWebhook:
		return s.awaitWebhook(ctx)
	case at.Scheme == "file":
		return s.followFiles(ctx, deletes)
	case !slices.Contains(s3.Schemes(), at.Scheme):
		return s.unavailable(ctx, eventAdvice(j.ID, at, ""))
	case watch.Source == fsm.WatchSQS || watch.Source == fsm.WatchAuto && watch.Queue != "":
		return s.followQueue(ctx, watch.Queue)
	}
	return s.followMinIO(ctx)
}

func (s subscription) unavailable(ctx context.Context, advice string) error {
	s.sink.Unavailable(advice)
	<-ctx.Done()
	return ctx.Err()
}

// awaitWebhook keeps the feed live, while the API submits the changes. The sender may be MinIO.
func (s subscription) awaitWebhook(ctx context.Context) error {
	s.sink.Subscribed(fsm.WatchWebhook, webhookDetail(s.job.ID, s.source.At))
	if s.checker != nil && s.source.At.Scheme == "s3" {
		var searching sync.WaitGroup
		defer searching.Wait()
		searching.Go(func() { s.newReplicaSearch(fsm.WatchWebhook).repeat(ctx) })
	}
	s.sink.CaughtUp()
	for range tick.Every(ctx, time.Second) {
		s.sink.CaughtUp()
	}
	return ctx.Err()
}

func (s subscription) followFiles(ctx context.Context, deletes bool) error {
	err := files.Follow(ctx, files.Config{
		Location: s.source.At, Guard: s.env.Own, Deletes: deletes, DirRights: s.toFiles, Ignores: s.scope.Ignores,
	}, s.sink)
	if reason, ok := errors.AsType[files.UnavailableError](err); ok {
		return s.unavailable(ctx, reason.Error())
	}
	return err
}

func (s subscription) storeConfig(concurrency int) store.Config {
	cfg := s.source.Config()
	cfg.Guard, cfg.Concurrency, cfg.Endpoint = s.env.Own, concurrency, s.source.endpoint()
	diagnostics := s.env.Diagnostics
	diagnostics.Silence = nil // A subscription is silent until something changes.
	cfg.Diagnostics = diagnostics.StoreDiagnostics(cfg)
	return cfg
}

// checkRemoteQueue rejects a queue that is foreign to the source's remote. The author of a job may
// use a remote, but may not choose where its credentials are sent.
func checkRemoteQueue(source *Side, url string) error {
	if source.Remote == "" || url == "" || s3.SharesProvider(source.At, url) {
		return nil
	}
	return fmt.Errorf("is on another server, which must not receive the credentials of remote %s; "+
		"give the source as a URL with its own credentials", source.Remote)
}

func (s subscription) followQueue(ctx context.Context, url string) error {
	if err := checkRemoteQueue(s.source, url); err != nil { // The remote may have been edited.
		return fmt.Errorf("watch.queue %w", err)
	}
	queue, err := s3.OpenQueue(ctx, s.storeConfig(sqs.Concurrency), url)
	if err != nil {
		return s.source.WrapError(err)
	}
	defer queue.Close()
	return sqs.Follow(ctx, queue, s.scope, s.sink)
}

func (s subscription) followMinIO(ctx context.Context) error {
	for reported := false; ; reported = true {
		err := s.listen(ctx)
		missing, ok := errors.AsType[*s3.NoStreamError](err)
		switch {
		case !ok:
			return s.source.WrapError(err)
		case !missing.Denied:
			return s.unavailable(ctx, eventAdvice(s.job.ID, s.source.At, missing.Server))
		case !reported:
			s.sink.Unavailable(expandAdvice(adviceListen, s.job.ID, s.source.At))
		}
		if !tick.Sleep(ctx, relistenInterval) {
			return ctx.Err()
		}
	}
}

func (s subscription) listen(ctx context.Context) error {
	stream, err := s3.Listen(ctx, s.storeConfig(1))
	if err != nil {
		return err
	}
	defer stream.Close()
	if s.checker == nil {
		return minio.Follow(ctx, stream, s.scope, s.sink)
	}
	var searching sync.WaitGroup
	defer searching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	subscribed := make(chan struct{})
	searching.Go(func() {
		search := s.newReplicaSearch(fsm.WatchMinIO)
		search.confirm(ctx, s.sink, subscribed)
		search.repeat(ctx)
	})
	return minio.Follow(ctx, stream, s.scope, heldSink{s.sink, subscribed})
}
