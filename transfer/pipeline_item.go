package transfer

import (
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/hosts"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// queuedKey is one key in the queue. When the key is finished, the field done is set and the field
// item is cleared to save memory, because thousands of keys may be queued behind a slow one.
type queuedKey struct {
	item item
	key  string
	line int64 // in a list task, the key's line number
	done *keyResult

	object *request.Object // nil unless the key needs requests, is not parked and has not finished
	parked parkedKey       // zero unless the key is a URL
	denied time.Time       // when the key ended with the class auth; zero if it did not
	spread bool            // the key was offered to pipeline.spread

	listed      bool   // the key came from the task's own source listing
	entry       Digest // the digest of the entry in that listing
	failedClass string // in a retry, the class of the earlier failure; otherwise ""
	failedBytes int64  // the bytes that were counted for the earlier failure
}

// item holds the state of one key in a copy task.
type item struct {
	src         *store.Object // nil if only the destination has the key
	dst         *store.Object
	verdict     compare.Result
	reason      string        // why the key is filtered or marked for deletion; otherwise ""
	listed      bool          // src came from the task's own source listing
	line        int64         // in a list task, the key's line number
	failedClass string        // in a retry, the class of the earlier failure
	sampled     bool          // the key is in a task for changes, but is not known to have changed
	newestOnly  bool          // see record.ReasonNewestOnly
	failedBytes int64         // the bytes that were counted for the earlier failure
	gone        bool          // the key no longer exists at the source of a retry, or where it is to be deleted
	nameReused  bool          // a retry found that the key may name another file than the one that failed
	listEntry   *listEntry    // set if the key comes from a key list and has not been looked up
	nominee     *move.Nominee // set in a move task
	toDelete    bool          // dst is marked for deletion
	childless   bool          // listings have shown that the key is new, and hides no other

	worker      *keyWorker             // the item's view of the worker for its size class
	object      *request.Object        // follows the item's requests
	seat        *hosts.Seat            // nil unless the key is a URL
	progress    *objectProgress        // nil if progress is not tracked
	reservation *request.Reservation   // bandwidth reserved for the item; nil if the job has no limit
	claim       *limit.Claim           // the item's place in the node's window; may be nil
	admission   *concurrency.Admission // the concurrency limiter whose permit the item holds
	began       time.Time              // when a worker started on the item
	slotless    bool                   // the item has released its slot
	turn        *request.Turn          // nil if the job has no quota
	kept        *Result                // set if the item used no quota because the destination object is kept
	attempted   bool                   // a copy of the item was attempted
	resumed     bool                   // see Result.Resumed
	damage      string                 // in a retry, the damageNote of the failed attempt
	rewrite     *properties.Rewrite    // nil unless the item is copied only to get the requested values
	deferred    *objectcopy.Deferred   // nil unless the item's write was left to a bundle
	fetched     *objectcopy.EarlyRead  // nil unless the lookup of the item also opened its content
}

// key returns the item's key.
func (it *item) key() string {
	if it.src != nil {
		return it.src.Key
	}
	return it.dst.Key
}

// host returns the name of the host in the item's URL, or "" if it has none.
func (it *item) host() string {
	if it.src == nil {
		return ""
	}
	return hostlimit.NameOfURL(it.src.Origin)
}

// size returns the object's size in bytes.
func (it *item) size() int64 {
	if it.src != nil {
		return it.src.Size
	}
	return it.dst.Size
}

// bytes returns the number of bytes that the item may transfer, or 0 if that is unknown.
func (it *item) bytes() int64 {
	if it.src == nil {
		return 0
	}
	return max(it.src.Size, 0)
}

// knownSize is like bytes, but returns -1 if the size has to be looked up.
func (it *item) knownSize() int64 {
	if it.listEntry != nil && it.listEntry.size < 0 {
		return -1
	}
	return it.bytes()
}

// Source implements handler.Key.
func (it *item) Source() *store.Object { return it.src }

// Destination implements handler.Key.
func (it *item) Destination() *store.Object { return it.dst }

// Verdict implements handler.Key.
func (it *item) Verdict() compare.Result { return it.verdict }

// Env implements handler.Key.
func (it *item) Env() handler.Env { return it.worker }

// keyEnv is the environment of one key that needs requests.
type keyEnv struct {
	object request.Object
	env    taskEnv
	run    taskRun
	worker keyWorker
}
