package request

import (
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Layer is middleware that observes every call to a store. Its methods are called concurrently and
// must not block. It has separate Begin and End methods rather than one that takes the call as a
// function, because that function and its results would be allocated on every call.
type Layer interface {
	// Begin is called before a call, and End after it.
	Begin()
	End(Call)
	// Transferred is called when n > 0 bytes of content were sent to the store, or received from it.
	Transferred(n int, sent bool)
}

// Call describes a finished call to a store.
type Call struct {
	Op   Op
	Err  error
	Took time.Duration // zero unless there is a breaker or an Observer
	Sent int64         // the size in bytes of an upload's body; 0 for other calls
}

// Op names a kind of call. Its values are metric labels.
type Op string

// The kinds of calls.
const (
	OpList           Op = "list" // one page of a listing
	OpStat           Op = "stat"
	OpGet            Op = "get" // ends when the response body begins
	OpPut            Op = "put"
	OpDelete         Op = "delete"
	OpCopy           Op = "copy" // a server-side copy
	OpFlush          Op = "flush"
	OpCreateUpload   Op = "create_upload"
	OpUploadPart     Op = "upload_part"
	OpCopyPart       Op = "copy_part"
	OpListUploads    Op = "list_uploads"
	OpListParts      Op = "list_parts"
	OpCompleteUpload Op = "complete_upload"
	OpAbortUpload    Op = "abort_upload"
	OpCreateRanged   Op = "create_ranged"
	OpCommit         Op = "commit"
	OpCleanTemp      Op = "clean_temp"
	OpCheck          Op = "check"
)

func (op Op) isWrite() bool {
	switch op {
	case OpPut, OpCopy, OpCreateUpload, OpUploadPart, OpCopyPart, OpCompleteUpload:
		return true
	}
	return false
}

// stack holds the layers of one side of a job.
type stack struct {
	layers   []Layer
	waits    *counter // counts the calls and reads waiting for the store; nil outside a Hub
	timed    bool     // a layer needs Call.Took
	atSource bool
}

// kindOf returns the kind of request that a call to this side is.
func (s *stack) kindOf(op Op) blame.Kind {
	switch {
	case s.atSource && op == OpGet:
		return blame.SourceRead
	case s.atSource && op == OpDelete:
		return blame.SourceDelete
	case s.atSource:
		return blame.SourceStat
	}
	switch op {
	case OpGet:
		return blame.DestinationRead
	case OpDelete, OpAbortUpload:
		return blame.DestinationDelete
	case OpPut, OpCopy, OpUploadPart, OpCopyPart, OpCommit:
		return blame.DestinationWrite
	case OpCreateUpload, OpCompleteUpload, OpCreateRanged:
		return blame.DestinationUpload
	}
	return blame.DestinationStat
}

// breakerLayer reports calls to the bucket's circuit breaker, and to that of the side's
// credentials. outage.go acts on their state.
type breakerLayer struct {
	*breaker.Breaker
	credentials *breaker.Breaker
}

func (l breakerLayer) End(c Call) {
	if c.Err != nil && store.IsRenewalPending(c.Err) {
		l.Cancel()
		l.credentials.AwaitRenewal(c.Err)
		return
	}
	if c.Err != nil && (IsStale(c.Err) || IsAborted(c.Err)) {
		l.Cancel()
		return
	}
	short := c.Op == OpStat || c.Op == OpList || c.Op == OpGet || c.Op == OpCheck
	l.Breaker.End(breaker.Result{Err: c.Err, Took: c.Took, Short: short})
}

func (l breakerLayer) Transferred(int, bool) { l.Progress() }

// activityLayer records the progress of a job. A job without progress lends its slots to others.
type activityLayer struct{ *limit.Activity }

func (activityLayer) Begin() {}

func (l activityLayer) End(c Call) {
	if isUnsent(c.Err) {
		return
	}
	l.Moved()
	switch {
	case IsUnavailable(c.Err):
		l.Missed(string(c.Op))
	case c.Err == nil || !IsAborted(c.Err):
		l.Responded(string(c.Op), c.Op.isWrite())
	}
}

func (l activityLayer) Transferred(int, bool) { l.Moved() }
