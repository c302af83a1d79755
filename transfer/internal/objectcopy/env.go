package objectcopy

import (
	"context"
	"log/slog"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/privacy"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Env holds everything that a copy depends on besides its object.
type Env struct {
	Options *Options
	Node    *Node
	Learned *Learned // shared by all of a job's copies on this node

	Requests request.Client // all requests to the two stores go through this client
	Lease    limit.Lease    // a copy ends when the lease is lost

	// TaskID appears in logs and in the names of temporary files.
	TaskID uint64
	// Started is the earliest time, by the destination's clock, at which any owner of the lease may have
	// written.
	Started time.Time
	// Uploads commits the state of multipart uploads. It may also be an uploadstate.Checkpointer.
	Uploads uploadstate.Recorder
	// Inherited lists the uploads that earlier owners have left open.
	Inherited []uploadstate.Upload
	// NoteWrite, if not nil, is called before a write with the object that it is expected to produce, and
	// the time within which it does so, if at all.
	NoteWrite func(o store.Object, within time.Duration)
}

// Node holds the resources that all copies on a node share.
type Node struct {
	Tuning *limit.Tuning
	Slots  *limit.Slots // a copy releases its slot while it waits for other nodes
	Spool  record.Spool // holds the checkpoints of uploads
	Meter  *request.Meter
	Log    *slog.Logger
	Now    func() time.Time
	Sleep  func(ctx context.Context, d time.Duration) error
}

// Options holds what a job asks of all its copies. The zero value of a field turns its feature off.
type Options struct {
	properties.Rules // the stores, and the properties that a copy gets

	JobID  string
	Verify string // none, size or checksum
	// PartsFrom is the object size at which multipart uploads begin, and PartSize is the size of each
	// part. Both are in bytes. Zero selects the value from Node.Tuning.
	PartsFrom, PartSize int64
	NoServerSideCopy    bool // never ask the destination to copy an object itself
	RecordMD5           bool // compute the MD5 of every object for its record
	// RecordsTime is set if every copy needs its source's modification time, because the job keeps newer
	// objects.
	RecordsTime bool
	// SetsOwnerLater is set if the caller gives a file its owner after the copy.
	SetsOwnerLater bool
	// Logs selects the files that may replace their copies while they grow.
	Logs filter.Logs
	// Move is set if the source is deleted later, so that the Result must prove the copy.
	Move *move.Options

	// WriteOnly is set if the destination denies reading and listing, so that nothing is looked up there.
	WriteOnly bool
	// KeepsExisting is set if the job never overwrites, so that another client's object is no fault.
	KeepsExisting bool
	// KeepsConditions is set if a write may replace only the object that the caller has examined. Its
	// condition is then kept even if the destination denies conditional writes.
	KeepsConditions bool
	// SingleKey and KeyList are set if the keys do not come from a listing, so that the destination's
	// listing may not cover them.
	SingleKey, KeyList bool
	// Order remembers whether the destination lists out of order. It must not be nil.
	Order *listing.Fallback
	// DestinationBucket is asked whether its policy depends on tags. It may be nil.
	DestinationBucket store.BucketInspector
	// Privacy keeps the restrictions of single objects. It is nil if the destination is a file system.
	Privacy *privacy.Guard
	// GoesBack is set if the destination has the originals of the source's objects, whose restrictions the
	// source may have been unable to hold.
	GoesBack bool
}

// CopiesServerSide reports whether copies are first tried on the server.
func (o *Options) CopiesServerSide() bool {
	by, ok := o.Destination.(store.Copier)
	source, _ := o.original(store.Object{})
	return ok && !o.NoServerSideCopy && by.CanCopyFrom(source)
}

// original returns the source and its object src as the server knows them. They differ from
// o.Source and src if the job renames the object.
func (o *Options) original(src store.Object) (store.Source, store.Object) {
	if renamed, ok := o.Source.(interface{ Original() store.Source }); ok {
		src.Key = o.OriginalName
		return renamed.Original(), src
	}
	return o.Source, src
}

// MultipartThreshold returns the size in bytes at which objects are uploaded in parts. A threshold
// set by the job is capped by the destination's maximum part size, because every store accepts at
// least that much in a single request.
func (o *Options) MultipartThreshold(t *limit.Tuning) int64 {
	to, ok := o.Destination.(store.MultipartUploader)
	if !ok || o.PartsFrom == 0 {
		return t.MultipartMin
	}
	_, largest, _ := to.PartLimits()
	return min(o.PartsFrom, max(largest, t.MultipartMin))
}

// with returns a copy of the environment that uses another client.
func (e *Env) with(requests request.Client) *Env {
	env := *e
	env.Requests = requests
	return &env
}

// stopping reports whether the lease has asked its holder to end early.
func (e *Env) stopping() bool { return limit.IsStopping(e.Lease) }

// inParallel calls work for each of count parts of an object; see request.Client.Parallel.
func (e *Env) inParallel(ctx context.Context, count int, work func(context.Context, request.Client, int) error) error {
	return e.Requests.Parallel(ctx, count, e.Node.Tuning.PartSize, work)
}

// contents returns a reader that compares objects by their content.
func (e *Env) contents() proof.Reader {
	return proof.Reader{
		Stores:   proof.Stores{Source: e.Options.Source, Destination: e.Options.Destination},
		Requests: e.Requests, Lease: e.Lease, Memory: e.Requests.Memory(), Tuning: e.Node.Tuning,
		PartSize: e.Options.PartSize, Hint: &e.Learned.PartSize, WithMD5: e.Options.RecordMD5,
	}
}

// errNotLookedUp is the result of looking up a key at a destination that may only be written.
var errNotLookedUp = &store.Error{Op: "stat", Class: store.NotFound}

// lookUp returns the destination object at key or, if it cannot be read, its listing entry.
func (e *Env) lookUp(ctx context.Context, key string) (store.Object, error) {
	if e.Options.WriteOnly {
		return store.Object{}, errNotLookedUp
	}
	return listing.Stat(ctx, e.Requests.Destination(), key)
}
