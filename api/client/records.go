package client

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
)

// ObjectKey is an object key, which may contain arbitrary bytes.
type ObjectKey struct {
	Key string `json:"key"`
	// The exact bytes of the key, if it is not valid UTF-8.
	KeyBase64 []byte `json:"key_base64,omitempty"`
}

// NewKey returns the ObjectKey for key.
func NewKey(key string) ObjectKey {
	k := ObjectKey{Key: key}
	if !utf8.ValidString(key) {
		k.KeyBase64 = []byte(key)
	}
	return k
}

// Exact returns the key's exact bytes.
func (k ObjectKey) Exact() string {
	if k.KeyBase64 != nil {
		return string(k.KeyBase64)
	}
	return k.Key
}

// KeyError describes a failed key or a failed key range. For a range, Key is the start of the
// range.
type KeyError struct {
	Key string `json:"key"`
	// The exact bytes of the key, if it is not valid UTF-8.
	KeyBase64 []byte `json:"key_base64,omitempty"`
	Class     string `json:"class"`
	Reason    string `json:"reason"`
	GivenUp   bool   `json:"given_up,omitempty"` // Whether the error applies to a whole key range.
	// The object's URL in a URL list, with its secrets redacted.
	URL string `json:"url,omitempty"`
}

// NewKeyError describes a failed key.
func NewKeyError(key, class, reason string) KeyError {
	return KeyError{Key: key, KeyBase64: NewKey(key).KeyBase64, Class: class, Reason: reason}
}

// Exact returns the exact bytes of the key, or of the start of the range.
func (e *KeyError) Exact() string { return ObjectKey{e.Key, e.KeyBase64}.Exact() }

// ErrorList is a page of a job's failed keys.
type ErrorList struct {
	Errors []KeyError `json:"errors"`
	// The `continue` value for the next page; empty on the last page.
	Continue string   `json:"continue,omitempty"`
	Missing  *Missing `json:"missing,omitempty"` // Records on this page that could not be read.
	Freshness
}

// URLList is a page of the URLs of a job that did not arrive.
type URLList struct {
	// Lines of a URL list, with a URL, a key, a size and an MD5, separated by tabs. The URLs are not
	// redacted. A line of the job's list that was invalid is a comment.
	Lines []string `json:"lines"`
	// The `continue` value for the next page; empty on the last page.
	Continue string   `json:"continue,omitempty"`
	Missing  *Missing `json:"missing,omitempty"` // Records on this page that could not be read.
	Freshness
}

// RecordList is a page of a job's object records. Each object has one record, which gives its
// latest outcome.
type RecordList struct {
	Records []json.RawMessage `json:"records"`
	// The `continue` value for the next page; empty on the last page.
	Continue string   `json:"continue,omitempty"`
	Missing  *Missing `json:"missing,omitempty"` // Records on this page that could not be read.
	Freshness
}

// Missing describes records that cannot currently be read. Each segment is stored on two nodes, so
// this means that both are unreachable or have lost it.
type Missing struct {
	Records int64 `json:"records"`
	// IDs of unreachable nodes that may have the records. If empty, the records are lost.
	Nodes []string          `json:"nodes,omitempty"`
	Names map[string]string `json:"names,omitempty"` // Names of those nodes, by ID.

	// Ranges covers the keys of the missing records, in key order. It does not cover records
	// written below feature level 2.
	Ranges []MissingRange `json:"ranges,omitempty"`
}

// MissingRange is a range of keys in which records are missing. Other keys in it may have records.
type MissingRange struct {
	First   string `json:"first"` // The lowest key, truncated to 100 bytes.
	Last    string `json:"last"`  // The highest key, truncated to 100 bytes.
	Records int64  `json:"records"`
}

// maxMissingRanges is the maximum length of Missing.Ranges.
const maxMissingRanges = 50

// Add merges another Missing, which may be nil, into m. It merges overlapping ranges and, if there
// are still too many, the smallest adjacent ones.
func (m *Missing) Add(more *Missing) {
	if more == nil {
		return
	}
	m.Records += more.Records
	m.Nodes, m.Names = more.Nodes, more.Names
	sorted := slices.Concat(m.Ranges, more.Ranges)
	slices.SortFunc(sorted, func(a, b MissingRange) int { return cmp.Compare(a.First, b.First) })
	m.Ranges = nil
	for _, r := range sorted {
		m.Ranges = append(m.Ranges, r)
		if i := len(m.Ranges) - 2; i >= 0 && r.First <= m.Ranges[i].Last {
			m.mergeWithNext(i)
		}
	}
	pair := func(i int) int64 { return m.Ranges[i].Records + m.Ranges[i+1].Records }
	for len(m.Ranges) > maxMissingRanges {
		smallest := 0
		for i := range len(m.Ranges) - 1 {
			if pair(i) < pair(smallest) {
				smallest = i
			}
		}
		m.mergeWithNext(smallest)
	}
}

func (m *Missing) mergeWithNext(i int) {
	r, next := &m.Ranges[i], m.Ranges[i+1]
	r.Last, r.Records = max(r.Last, next.Last), r.Records+next.Records
	m.Ranges = slices.Delete(m.Ranges, i+1, i+2)
}

// Totals holds a job's totals and a summary of one page of its records.
type Totals struct {
	Job     Job              `json:"job"`               // The job's status, counting only objects that have records.
	Type    string           `json:"type"`              // One of copy, verify or list.
	Classes map[string]int64 `json:"classes,omitempty"` // Number of failed objects by error class.
	// The verification mode: none, size, headers, checksum, reread, or "sample:" followed by a
	// percentage.
	Verify string `json:"verify,omitempty"`
	// Whether checksums were computed before writing, with nothing read back.
	HashedBefore bool `json:"hashed_before,omitempty"`
	// Counts for this page only. Add up all pages to get the job's totals.
	Evidence Evidence `json:"evidence"`
	// The `continue` value for the next page; empty on the last page.
	Continue string   `json:"continue,omitempty"`
	Missing  *Missing `json:"missing,omitempty"`
	Freshness
}

// Evidence summarizes how the copied objects were verified, and why other objects were not copied.
type Evidence struct {
	Copied int64 `json:"copied"`
	// Objects whose data matched the checksum reported by the source.
	SourceChecked int64 `json:"source_checked"`
	// Objects for which the destination's checksum matched the data sent.
	Sent   int64 `json:"sent_checked"`
	Hashed int64 `json:"hashed"` // Objects whose data was checksummed in transit.
	Listed int64 `json:"listed"` // Objects that were confirmed by listing the destination afterwards.
	// In a verify job, objects that were read from both stores because the verify mode requires it.
	Reread   int64            `json:"reread,omitempty"`
	Filtered map[string]int64 `json:"filtered,omitempty"`
	// Filters, as "exclude PATTERN" or "include PATTERN", that match no key on this page. A filter
	// listed on every page matched nothing in the pass.
	Idle  []string `json:"idle,omitempty"`
	Extra KeyGroup `json:"extra"` // Objects that exist only at the destination.
	// In a job that deletes, the number of objects in Extra by the reason why they were not selected.
	ExtraFor map[string]int64 `json:"extra_for,omitempty"`
	// Objects that exist only at the destination and that the job deletes or plans to delete.
	ToDelete KeyGroup         `json:"to_delete,omitzero"`
	Deleted  KeyGroup         `json:"deleted,omitzero"`   // Objects in ToDelete that were deleted.
	Kept     KeyGroup         `json:"kept,omitzero"`      // Objects in ToDelete that were kept after a final check.
	KeptFor  map[string]int64 `json:"kept_for,omitempty"` // Number of kept objects by reason.
	// Copied or skipped objects that a move left at the source.
	Unmoved    KeyGroup         `json:"unmoved,omitzero"`
	UnmovedFor map[string]int64 `json:"unmoved_for,omitempty"` // Number of those objects by reason.
	// Number of objects in ToDelete that were selected because the job's filters exclude them.
	Excluded int64 `json:"excluded,omitempty"`
	// Filtered entries that are symbolic links, sockets, pipes or devices.
	Special KeyGroup `json:"special,omitzero"`
	// Filtered objects that differ but are newer at the destination, and so were not overwritten.
	Newer KeyGroup `json:"newer,omitzero"`
	// Filtered objects that were not overwritten, because they were written at the destination
	// since the cutover.
	Conflicts KeyGroup `json:"conflicts,omitzero"`
	// Number of objects saved before being deleted or overwritten, by destination directory.
	Saved    map[string]int64 `json:"saved,omitempty"`
	Vanished KeyGroup         `json:"vanished"`
	Changed  KeyGroup         `json:"changed"`
	// Objects that kept growing at the source, and were copied at the size they had when opened.
	Grew  KeyGroup `json:"grew"`
	Lossy KeyGroup `json:"lossy"` // Copied objects for which some metadata could not be preserved.
	// Objects that this or an earlier pass copied although they do not match the source's multipart ETag.
	ETagMismatch KeyGroup `json:"etag_mismatch,omitzero"`
	// Number of losses by kind, such as tag or storage class.
	Lost map[string]int64 `json:"lost,omitempty"`

	Unchanged Unchanged `json:"unchanged,omitzero"` // In a copy job, objects with and without evidence from earlier passes.
	Compared  Compared  `json:"compared,omitzero"`  // In a verify job, matching objects by what was compared.
	Denied    Denied    `json:"denied,omitzero"`    // Objects that were checked less thoroughly for lack of a permission.
	WholeGET  WholeGET  `json:"whole_get,omitzero"` // URLs that needed one whole GET, by what was checked.
}

// KeyGroup holds a count of keys and the first few as examples.
type KeyGroup struct {
	Count int64       `json:"count"`
	First []ObjectKey `json:"first,omitempty"`
}

// Values of Trace.Standing.
const (
	Settled  = "settled"   // the key has been processed, and its record gives the outcome
	InTask   = "in-task"   // the key belongs to an unfinished task
	GivenUp  = "given-up"  // the key's task failed and was abandoned
	NotFound = "not-found" // the source listing has passed the key without finding it
	NotBegun = "not-begun" // the source has not been listed yet, or the job was canceled first
	Unknown  = "unknown"   // the key may be among the missing records
)

// Trace holds everything known about one key in a job's current or most recent pass.
type Trace struct {
	ObjectKey
	Job        string     `json:"job"`
	Pass       uint64     `json:"pass"`
	State      JobState   `json:"state"` // State of the job.
	StartedAt  *time.Time `json:"started_at"`
	FinishedAt *time.Time `json:"finished_at"`
	// One of settled, in-task, given-up, not-found, not-begun or unknown. Empty while Continue is
	// set.
	Standing    string `json:"standing,omitempty"`
	Explanation string `json:"explanation,omitempty"` // A sentence that explains the key's status.
	// The task that is responsible for the key, or the abandoned task that was responsible for it.
	Task *KeyTask `json:"task,omitempty"`
	// The key's records, oldest first. The last one is authoritative.
	Records []json.RawMessage `json:"records"`
	// Set if the search is incomplete. Pass it as `continue` to resume.
	Continue string   `json:"continue,omitempty"`
	Missing  *Missing `json:"missing,omitempty"` // Records that could not be read so far.
	Freshness

	Message *Message `json:"message,omitempty"` // Explanation as a code with arguments.
}

// KeyTask is the task that is responsible for a key.
type KeyTask struct {
	HeldTask
	// ID of the node that holds the task; empty if it is unassigned.
	Node    string     `json:"node,omitempty"`
	Retry   bool       `json:"retry,omitempty"`   // Whether the task is retrying a key that failed earlier.
	Upload  *KeyUpload `json:"upload,omitempty"`  // The key's open multipart upload, if any.
	Helpers []string   `json:"helpers,omitempty"` // Other nodes that are uploading parts of the object.
}

// KeyUpload is an open multipart upload.
type KeyUpload struct {
	ID       string `json:"id"`
	Version  string `json:"version,omitempty"` // Version of the source object that is being uploaded.
	PartSize int64  `json:"part_size"`         // In bytes.
	// When the upload was planned, according to the destination's clock.
	PlannedAt time.Time `json:"planned_at"`
}

// Proof is the cluster's signed statement about a job's records. The statement is empty until all
// records have been read.
type Proof struct {
	Read int64 `json:"read"` // Number of records read so far.
	// A JSON document. The signature covers its exact bytes.
	Statement string            `json:"statement,omitempty"`
	Signature []byte            `json:"signature,omitempty"` // Ed25519 signature of the statement.
	PublicKey ed25519.PublicKey `json:"public_key,omitempty"`
	// The HTML report by language, without the seal in its first two lines. The statement has its hash.
	Pages map[string][]byte `json:"pages,omitempty"`
	Freshness
}

// Errors returns a page of a job's failed keys.
func (c *Client) Errors(ctx context.Context, id, from string, limit int) (*ErrorList, error) {
	return get[ErrorList](ctx, c, pagePath(id, "errors", from, limit))
}

// FailedURLs returns a page of the dead links and other failed URLs of a job. It needs the role admin.
func (c *Client) FailedURLs(ctx context.Context, id, from string, limit int) (*URLList, error) {
	return get[URLList](ctx, c, pagePath(id, "failed-urls", from, limit))
}

// Records returns a page of a job's object records.
func (c *Client) Records(ctx context.Context, id, from string, limit int) (*RecordList, error) {
	return get[RecordList](ctx, c, pagePath(id, "records", from, limit))
}

// HistoryRecords returns a page of the records of histories that a job has from any pass or change. A key
// can occur several times, in any order.
func (c *Client) HistoryRecords(ctx context.Context, id, from string, limit int) (*RecordList, error) {
	return get[RecordList](ctx, c, pagePath(id, "records", from, limit)+"&histories=true")
}

// Totals returns a job's totals and a summary of one page of its records.
func (c *Client) Totals(ctx context.Context, id, from string) (*Totals, error) {
	return get[Totals](ctx, c, pagePath(id, "report", from, 0))
}

// pagePath returns the path and query of one page of a job's resource.
func pagePath(id, resource, from string, limit int) string {
	query := url.Values{}
	if from != "" {
		query.Set("continue", from)
	}
	if limit > 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	return jobPath(id) + "/" + resource + "?" + query.Encode()
}

// Trace searches for a key, following continuation tokens until the search is complete.
func (c *Client) Trace(ctx context.Context, id, key string) (*Trace, error) {
	all := &Trace{Records: []json.RawMessage{}}
	for {
		query := url.Values{"key_base64": {base64.StdEncoding.EncodeToString([]byte(key))}}
		if all.Continue != "" {
			query.Set("continue", all.Continue)
		}
		var page Trace
		if err := c.call(ctx, http.MethodGet, jobPath(id)+"/why?"+query.Encode(), nil, nil, &page); err != nil {
			return nil, err
		}
		page.Records = append(all.Records, page.Records...)
		if all = &page; all.Continue == "" {
			return all, nil
		}
	}
}

const proofPoll = 500 * time.Millisecond // interval between polls for a proof

// Proof returns the signed statement about a job's records. It polls until the node has read all
// records, and calls progress with the number read so far.
func (c *Client) Proof(ctx context.Context, id string, progress func(read int64)) (*Proof, error) {
	return c.pollProof(ctx, jobPath(id)+"/proof", progress)
}

// SummaryProof is like Proof for a report without records. It is much faster for a large pass, whose
// statement then has no root hash.
func (c *Client) SummaryProof(ctx context.Context, id string, progress func(read int64)) (*Proof, error) {
	return c.pollProof(ctx, jobPath(id)+"/proof?summary=true", progress)
}

func (c *Client) pollProof(ctx context.Context, path string, progress func(read int64)) (*Proof, error) {
	for {
		var p Proof
		if err := c.call(ctx, http.MethodGet, path, nil, nil, &p); err != nil {
			return nil, err
		}
		if p.Statement != "" {
			return &p, nil
		}
		progress(p.Read)
		select {
		case <-time.After(proofPoll):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Values of KeyRange.State.
const (
	RangeSettled = "settled" // all keys have been processed
	RangeWorking = "working" // a node is processing the range
	RangeWaiting = "waiting" // listed, but not assigned to a node
	RangeListing = "listing" // not yet fully listed
	RangeFailed  = "failed"  // abandoned after repeated failures
)

// KeySpace is a job's progress by key range, in key order.
type KeySpace struct {
	Job    string     `json:"job"`
	Pass   uint64     `json:"pass"`
	Ranges []KeyRange `json:"ranges"` // Contiguous ranges; empty if the job has not started.
	Freshness
}

// KeyRange covers the keys from From (inclusive) to To (exclusive). Tasks that process key lists
// have no bounds, and neither do the settled entries between them. These entries come first, in the
// order in which the lists were created.
type KeyRange struct {
	From       string `json:"from,omitempty"` // Empty if there is no lower bound.
	FromBase64 []byte `json:"from_base64,omitempty"`
	To         string `json:"to,omitempty"`
	ToBase64   []byte `json:"to_base64,omitempty"`
	State      string `json:"state"` // One of settled, working, waiting, listing or failed.
	// ID of the node that holds the range. For merged ranges, the first such node.
	Node    string `json:"node,omitempty"`
	Objects int64  `json:"objects,omitempty"` // Number of objects remaining, if known.
}

// KeySpace returns a job's progress by key range.
func (c *Client) KeySpace(ctx context.Context, id string) (*KeySpace, error) {
	return get[KeySpace](ctx, c, jobPath(id)+"/ranges")
}
