package fsm

// TaskKind identifies the kind of work that a task does.
type TaskKind string

// The kinds of tasks.
const (
	// lists and compares a range, and creates tasks for the keys that need work
	ScanTask  TaskKind = "scan"
	RangeTask TaskKind = "range" // copies or verifies a key range
	ListTask  TaskKind = "list"  // copies or verifies the keys in a segment
	// lists a range again because its count or digest did not match its cut
	RelistTask TaskKind = "relist"
	PartsTask  TaskKind = "parts" // sends some parts of another task's multipart upload
	// sets hard links and the attributes of directories at the end of a pass; requires level 2
	FinishTask TaskKind = "finish"
)

// Task is the unit of work that is assigned to a node. A Task is immutable.
type Task struct {
	ID      uint64   `json:"id"` // increasing, and unique across all jobs
	Job     string   `json:"job"`
	Kind    TaskKind `json:"kind"`
	From    []byte   `json:"from,omitempty"`    // first key that is not settled yet; nil means the beginning
	To      []byte   `json:"to,omitempty"`      // upper bound; nil means unbounded
	Segment *Segment `json:"segment,omitempty"` // the keys of a ListTask
	// Line is the first unsettled line of a ListTask, or the first part of a PartsTask. Both are
	// numbered from 0.
	Line    int64  `json:"line,omitempty"`
	EndLine int64  `json:"end_line,omitempty"` // exclusive upper bound of a ListTask or PartsTask
	Cut     uint64 `json:"cut,omitempty"`      // ID of the task's Cut; 0 for scans and list tasks
	Retry   bool   `json:"retry,omitempty"`    // whether its keys were previously counted as failed
	// Move is set for a ListTask whose lines are committed audit records. It deletes the copied and
	// skipped objects among them from the source.
	Move bool `json:"move,omitempty" level:"3"`
	// SkipsFolders is set for a Move task that leaves its folder markers to Job.Folders.
	SkipsFolders bool `json:"skips_folders,omitempty" level:"4"`
	// Delete is set for a ListTask whose lines are records of objects to delete from the
	// destination.
	Delete  bool      `json:"delete,omitempty" level:"1"`
	Uploads []*Upload `json:"uploads,omitempty"` // planned or open multipart uploads, ordered by key
	Parts   *Parts    `json:"parts,omitempty"`   // set only for a PartsTask
	// Changes is set for the list tasks of a follower.
	Changes *Changes `json:"changes,omitempty" level:"2"`
	// AfterCut is the ID of the Cut whose tasks must end before a Move task begins, or 0.
	AfterCut uint64 `json:"after_cut,omitempty" level:"3"`
	// Unanswered lists the writes that could still replace the copies of a Move task.
	Unanswered []Segment `json:"unanswered,omitempty" level:"4"`

	Objects int64  `json:"objects,omitempty"` // objects that this task has listed and settled so far
	Bytes   int64  `json:"bytes,omitempty"`
	Digest  []byte `json:"digest,omitempty"`

	Grants  int `json:"grants,omitempty"`  // number of times the task was assigned
	Attempt int `json:"attempt,omitempty"` // number of failed attempts
	// NotBefore is the end of the backoff, or the time when another task deferred the keys, in Unix
	// nanoseconds by the leader's clock.
	NotBefore int64  `json:"not_before,omitempty"`
	Node      string `json:"node,omitempty"`  // ID of the lease holder; "" while pending
	Epoch     uint64 `json:"epoch,omitempty"` // Raft index of the assignment; 0 while pending

	// stop_after quota reserved by the latest lease holder
	Reserved Quota `json:"reserved,omitzero" level:"1"`
	// the part of Reserved that the holder last reported as used
	Used Quota `json:"used,omitzero" level:"1"`
}

// Upload is a task's multipart upload for one key. It is committed to the state before the upload
// is created at the destination.
type Upload struct {
	Key []byte `json:"k"`
	// Known holds the IDs of the uploads that already existed for the key when this one was
	// planned. They are not ours, and are never touched.
	Known   []string `json:"o,omitempty"`
	Planned int64    `json:"at"`           // Unix nanoseconds, by the destination's clock
	ID      string   `json:"id,omitempty"` // "" until the upload is opened
	Version string   `json:"v,omitempty"`  // version of the source object that the parts are read from
	Part    int64    `json:"p,omitempty"`  // part size in bytes
	Shares  []Share  `json:"s,omitempty"`  // ranges of parts that other tasks send, in order

	Checkpoint *Checkpoint `json:"c,omitempty" level:"1"`
}

// Checkpoint refers to a segment that lists the parts of an upload that a task has verified.
type Checkpoint struct {
	Segment Segment `json:"s"`
	Bytes   int64   `json:"b"` // total size of the verified parts, in bytes
}

// Share is a range of parts that the owner of an upload has delegated to another task.
type Share struct {
	First  int64        `json:"f"` // the share covers parts [First, End), numbered from 0
	End    int64        `json:"e"`
	Task   uint64       `json:"t,omitempty"` // ID of the PartsTask; 0 once it has ended
	Result *PartsResult `json:"r,omitempty"` // the task's outcome; nil until it has ended
}

// Parts describes the upload that a PartsTask sends parts for.
type Parts struct {
	Owner   uint64 `json:"o"` // ID of the task that owns the upload and completes it
	Key     []byte `json:"k"`
	ID      string `json:"id"`
	Version string `json:"v,omitempty"` // version of the source object
	Part    int64  `json:"p"`           // part size in bytes
	Size    int64  `json:"z"`           // object size in bytes

	Checkpoint *Checkpoint `json:"c,omitempty" level:"1"` // the parts that this task has verified
}

// PartsResult is the outcome of a PartsTask. The parts were sent successfully unless Class is set.
type PartsResult struct {
	Tags   []byte `json:"g,omitempty"` // SHA-256 of the store's acknowledgments of the parts
	CRC64  []byte `json:"c,omitempty"` // CRC64NVME of the parts' content; nil if not computed
	CRC32C []byte `json:"d,omitempty"`
	// CRC64ECMA is the checksum that OSS and similar stores report for a multipart object.
	CRC64ECMA []byte `json:"m,omitempty"`
	Shown     string `json:"s,omitempty"` // name of the checksum that verified every part; "" if none did
	Class     string `json:"x,omitempty"`
	Reason    string `json:"r,omitempty"`

	// ChangeTime is the source file's ctime before the parts were read, in Unix nanoseconds.
	ChangeTime int64 `json:"t,omitempty" level:"1"`
	Identity   int64 `json:"ino,omitempty" level:"1"` // inode number of the source file
}

// byLine reports whether the task's bounds are line or part numbers instead of keys.
func (t *Task) byLine() bool { return t.Kind == ListTask || t.Kind == PartsTask }

// Leased reports whether a node holds the task.
func (t *Task) Leased() bool { return t.Node != "" }
