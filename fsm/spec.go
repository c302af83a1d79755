package fsm

// The values of Spec.Type.
const (
	TypeCopy   = "copy"   // copies the source to the destination
	TypeVerify = "verify" // compares the source and destination, and writes nothing
	TypeList   = "list"   // lists the source; the job has no destination
)

// SpecVersion is the version of the Spec encoding that this binary writes. It can read this version
// and the previous one.
const SpecVersion = 1

// Spec is a job's configuration as it was submitted, with defaults filled in and credentials sealed
// (encrypted).
type Spec struct {
	Version     int        `json:"version"`
	ID          string     `json:"id"`
	Type        string     `json:"type"`
	Source      Side       `json:"source"`
	Destination *Side      `json:"destination,omitempty"` // nil for a list job
	Filter      FilterSpec `json:"filter"`
	Compare     string     `json:"compare"`
	Verify      string     `json:"verify"`
	// Unix nanoseconds; only for verify jobs
	VerifyUntil int64       `json:"verify_until,omitempty" level:"1"`
	Task        TaskSpec    `json:"task"`
	Preserve    Preserve    `json:"preserve"`
	Limits      LimitsSpec  `json:"limits,omitzero"`
	Archived    string      `json:"archived,omitempty"` // skip or restore; "" means fail
	Restore     RestoreSpec `json:"restore,omitzero"`
	Notify      NotifySpec  `json:"notify,omitzero"`
	MaxFailures int64       `json:"max_failures,omitempty"`
	// number of automatic retries; nil means the default of the cluster or import
	Retries   *int       `json:"retries,omitempty" level:"1"`
	OnError   string     `json:"on_error,omitempty" level:"1"` // stop, or "" to continue
	Priority  int        `json:"priority,omitempty"`
	Schedule  Schedule   `json:"schedule,omitzero" level:"1"`
	Window    string     `json:"window,omitempty" level:"1"`
	StopAfter StopAfter  `json:"stop_after,omitzero" level:"1"`
	Delete    DeleteSpec `json:"delete,omitzero" level:"1"`
	// RequireMatch makes a pass of a copy job fail if it selects no object.
	RequireMatch bool `json:"require_match,omitempty" level:"8"`
	// whether to keep destination objects that are newer than the source's
	Update bool `json:"update,omitempty" level:"1"`
	// BackupDir is a directory within the destination that receives objects before they are
	// overwritten.
	BackupDir string    `json:"backup_dir,omitempty" level:"1"`
	Multipart PartsSpec `json:"multipart,omitzero" level:"1"`
	Placement Placement `json:"placement,omitzero" level:"2"`
	// NoServerSideCopy makes all content pass through a node, even within one store.
	NoServerSideCopy bool `json:"no_server_side_copy,omitempty" level:"2"`
	// Buckets selects the buckets of a job over a whole server, and says how buckets are created.
	Buckets  BucketsSpec `json:"buckets,omitzero" level:"2"`
	Versions string      `json:"versions,omitempty" level:"2"` // VersionsAll, or "" for current versions
	// Unsupported is UnsupportedSkip, or "" if the job fails unless both sides support its versions and
	// locks.
	Unsupported string `json:"unsupported,omitempty" level:"3"`
	// RemoveStaleMarkers allows a job with histories to remove the delete markers that the source lacks.
	RemoveStaleMarkers bool `json:"remove_stale_markers,omitempty" level:"3"`
	// At is the time, in Unix nanoseconds, at which a versioned source is read. 0 means now.
	At int64 `json:"at,omitempty" level:"2"`
	// Set holds the values that every copy gets, whatever its source has.
	Set SetSpec `json:"set,omitzero" level:"3"`
	// ObjectLock is the lock that every copy gets once it has been verified.
	ObjectLock LockSpec `json:"object_lock,omitzero" level:"3"`
	// Watch makes the job follow the changes at its source.
	Watch WatchSpec `json:"watch,omitzero" level:"2"`
	// Move makes the job delete each source object whose copy is proven.
	Move MoveSpec `json:"move,omitzero" level:"3"`
	// RecordMD5 puts the MD5 of every copied or equal object in its record.
	RecordMD5 bool `json:"record_md5,omitempty" level:"4"`
	// Migration holds the precautions of a migration.
	Migration MigrationSpec `json:"migration,omitzero" level:"4"`
	// RenameTo is the name that the copy of a single source object gets; "" keeps its name.
	RenameTo string `json:"rename_to,omitempty" level:"4"`
	// LogFiles holds the patterns of the files that may replace their copies while they grow. nil
	// selects the defaults, and an empty list no file.
	LogFiles []string `json:"log_files,omitzero" level:"8"`
	// List is set if a key list was uploaded with the job. It is the name of an index segment,
	// which refers to the segments that hold the list's text.
	List []byte `json:"list,omitempty"`
}

// MigrationSpec holds the precautions of a migration.
type MigrationSpec struct {
	// KeepNewer makes a conflict of a differing destination object that is newer than its source, unless
	// the job wrote it.
	KeepNewer bool `json:"keep_newer,omitempty" level:"4"`
	// HideNewer allows a job with histories to hide a newer entry that another client may have written.
	HideNewer bool `json:"hide_newer,omitempty" level:"4"`
	// Check makes a verify job compare both sides after the last pass, before it is safe to switch.
	Check bool `json:"check,omitempty" level:"4"`
	// SameObjects makes copies between buckets keep their ETags and upload times where that is possible.
	SameObjects bool `json:"same_objects,omitempty" level:"4"`
	// DeferTags leaves the refresh of tags to the last pass.
	DeferTags bool `json:"defer_tags,omitempty" level:"4"`
	// AllowEmpty lets a migration finish although its source or its filters may be mistyped.
	AllowEmpty bool `json:"allow_empty,omitempty" level:"5"`
	// AllowLostACLs lets a migration finish although the destination has not stored the ACLs of some files.
	AllowLostACLs bool `json:"allow_lost_acls,omitempty" level:"7"`
	// Users carries the identities of a MinIO server, apart from the comma-separated keys in UsersExclude.
	Users        bool   `json:"users,omitempty" level:"4"`
	UsersExclude string `json:"users_exclude,omitempty" level:"4"`
	// UsersRevoked is RevokedRestore, RevokedKeep or "".
	UsersRevoked string `json:"users_revoked,omitempty" level:"4"`
	// UsersOtherBuckets accepts policies that reach other buckets at the destination than at the source.
	UsersOtherBuckets bool `json:"users_other_buckets,omitempty" level:"4"`
	// UsersRootKeys is RootKeysCarry, RootKeysLeave or "".
	UsersRootKeys string `json:"users_root_keys,omitempty" level:"5"`
	// Revive holds the source buckets in which going back may undo removals, and UsersRevive the keys,
	// groups and policies that it may create again. Both are separated by commas.
	Revive      string `json:"revive,omitempty" level:"7"`
	UsersRevive string `json:"users_revive,omitempty" level:"7"`
}

// Side is a source or destination.
type Side struct {
	URL       string            `json:"url"`                  // in canonical form
	SingleKey *string           `json:"single_key,omitempty"` // if set, the source is only this object under URL
	Sealed    map[string][]byte `json:"sealed,omitempty"`     // sealed values by field name
	// Hidden is set if secrets in URL are masked. The full URL is then stored as the sealed value
	// "url".
	Hidden bool `json:"hidden,omitempty" level:"1"`
	// CustomerKey is set if Sealed has a key for SSE-C. It keeps the job from nodes that would ignore
	// that key.
	CustomerKey bool `json:"customer_key,omitempty" level:"3"`
	// Subdirs is set if the side is a directory with a subdirectory for each bucket of a parent job.
	Subdirs bool `json:"subdirs,omitempty" level:"3"`
	// Remote is the name of the remote that URL was resolved from, or "" if there is none.
	Remote string `json:"remote,omitempty" level:"2"`
	// RemoteStore is set if the remote is one of the cluster's. It is the value that Remote.Store had
	// when the URL was resolved.
	RemoteStore string `json:"remote_store,omitempty" level:"2"`
	// RemoteSealed is a copy of Remote.Sealed, which Apply adds and keeps current. It is nil if the
	// remote has been removed or points at another store.
	RemoteSealed []byte `json:"remote_sealed,omitempty" level:"2"`
}

// FilterSpec selects objects.
type FilterSpec struct {
	Include []string `json:"include,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	Since   int64    `json:"since,omitempty"` // Unix nanoseconds; objects modified at or before it are filtered
	MinSize int64    `json:"min_size,omitempty"`
	// KeysFrom is the path or URL of a key list, as the user gave it.
	KeysFrom string `json:"keys_from,omitempty"`
	// KeysHidden is greater than 0 if secrets in KeysFrom are masked. The full URL is then stored,
	// encrypted, as the source's sealed value "keys_from". KeysHidden changes whenever that URL
	// does, so that two specs that select different keys are never equal just because their masked
	// URLs are.
	KeysHidden int `json:"keys_hidden,omitempty" level:"1"`

	// Rules holds entries of the form "include PATTERN" and "exclude PATTERN". The last rule that
	// matches a key decides, and a key that matches none is included.
	Rules   []string `json:"rules,omitempty" level:"2"`
	MaxSize *int64   `json:"max_size,omitempty" level:"2"` // in bytes; nil means no limit
	MinAge  Age      `json:"min_age,omitzero" level:"2"`   // younger objects are filtered
	MaxAge  Age      `json:"max_age,omitzero" level:"2"`   // older objects are filtered
	// KeysRequired makes a pass fail if the source lacks a key in KeysFrom, or if a URL list has a dead link.
	KeysRequired bool `json:"keys_required,omitempty" level:"3"`
	// NoDirMarkers filters out directory markers.
	NoDirMarkers bool `json:"no_dir_markers,omitempty" level:"3"`

	// Patterns names the tool whose meaning Include, Exclude and Rules have. "" is Brigade.
	Patterns string `json:"patterns,omitempty" level:"3"`
	// RcloneRules holds the values of rclone's --filter.
	RcloneRules []string `json:"rclone_rules,omitempty" level:"3"`
	IgnoreCase  bool     `json:"ignore_case,omitempty" level:"3"` // applies to rclone's patterns
	// TypedRules holds the pattern flags of a command line that chose no dialect, in the form of
	// Rules. Another tool's plausible reading of them can veto a deletion.
	TypedRules []string `json:"typed_rules,omitempty" level:"3"`
	// ExcludeIfPresent holds the names of files that exclude the directory that they are in.
	ExcludeIfPresent []string `json:"exclude_if_present,omitempty" level:"3"`
	// ExcludePaths holds literal keys, and prefixes that end in a slash, whatever Patterns is. In a parent and
	// its children, each begins with the name of a source bucket.
	ExcludePaths []string `json:"exclude_paths,omitempty" level:"4"`
	// Packed replaces the lists of patterns if they are long. It is their compressed JSON.
	Packed []byte `json:"packed,omitempty" level:"3"`
}

// Age is a limit on the modification time of objects. At most one field is set, and the zero value
// means no limit.
type Age struct {
	Nanos int64 `json:"nanos,omitempty" level:"2"` // a duration, counted back from the start of each pass
	At    int64 `json:"at,omitempty" level:"2"`    // a fixed time, in Unix nanoseconds
}

// TaskSpec limits the size of the tasks that a scan creates.
type TaskSpec struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
}

// PartsSpec configures multipart uploads. Sizes are in bytes, and 0 lets the node choose.
type PartsSpec struct {
	Threshold int64 `json:"threshold,omitempty" level:"1"` // minimum object size for a multipart upload
	PartSize  int64 `json:"part_size,omitempty" level:"1"`
}

// NotifySpec lists who is notified about a job, in addition to the cluster's recipients.
type NotifySpec struct {
	Mail []string `json:"mail,omitempty"`
}

// LimitsSpec holds a job's rate limits as the user wrote them. JobLimits holds the parsed form.
type LimitsSpec struct {
	Bandwidth string `json:"bandwidth,omitempty"`
	Requests  string `json:"requests,omitempty" level:"1"`
	// HostConnections and HostRequests limit each host of a URL list.
	HostConnections string `json:"host_connections,omitempty" level:"7"`
	HostRequests    string `json:"host_requests,omitempty" level:"7"`
}

// Preserve selects the properties of an object that are copied along with its content. In old
// specs, which have only Metadata, the other fields are zero, and those properties are not
// preserved.
type Preserve struct {
	Metadata bool `json:"metadata"`
	Tags     bool `json:"tags,omitempty"`
	ACL      bool `json:"acl,omitempty"`
	// StorageClass is "keep", "default" or the name of a storage class at the destination. "" means
	// "default".
	StorageClass string `json:"storage_class,omitempty"`
	Encryption   bool   `json:"encryption,omitempty"`
	MTime        string `json:"mtime,omitempty"` // always, upload, or "" for auto
	MD5          bool   `json:"md5,omitempty"`
	Owner        bool   `json:"owner,omitempty" level:"1"` // whether to preserve the numeric owner of files
	// NoContentType prevents a Content-Type from being set on objects that have none at the source.
	NoContentType bool `json:"no_content_type,omitempty" level:"1"`

	HardLinks bool `json:"hard_links,omitempty" level:"2"` // whether names of one file stay linked
	Xattrs    bool `json:"xattrs,omitempty" level:"2"`     // extended attributes, including POSIX ACLs
	DirTimes  bool `json:"dir_times,omitempty" level:"2"`  // the modification times of directories

	ObjectLock bool `json:"object_lock,omitempty" level:"2"` // the retention and legal hold of each version

	Redirects bool `json:"redirects,omitempty" level:"3"` // the website redirect of each object
	// Refresh makes every pass compare the preserved tags of unchanged objects, and update
	// them in place.
	Refresh bool `json:"refresh,omitempty" level:"3"`
	// MediaTypes names the tool whose rules detect a missing Content-Type. "" is Brigade.
	MediaTypes string `json:"media_types,omitempty" level:"3"`
	// MD5Hex implies MD5, and adds the user metadata that ossimport writes.
	MD5Hex bool `json:"md5_hex,omitempty" level:"4"`
}

// SetSpec holds the headers, user metadata and tags that a job gives its copies. An empty header
// keeps the source's value.
type SetSpec struct {
	CacheControl       string `json:"cache_control,omitempty" level:"3"`
	ContentType        string `json:"content_type,omitempty" level:"3"`
	ContentDisposition string `json:"content_disposition,omitempty" level:"3"`
	ContentEncoding    string `json:"content_encoding,omitempty" level:"3"`
	ContentLanguage    string `json:"content_language,omitempty" level:"3"`
	Expires            string `json:"expires,omitempty" level:"3"` // an HTTP date

	Metadata []string `json:"metadata,omitempty" level:"3"` // sorted entries of the form NAME=VALUE
	Tags     []string `json:"tags,omitempty" level:"3"`     // sorted entries of the form NAME=VALUE

	// OnlyCopied leaves the objects that are up to date as they are, even if they lack these values or
	// the destination's customer key.
	OnlyCopied bool `json:"only_copied,omitempty" level:"3"`
}

// The values of LockSpec.Mode.
const (
	LockGovernance = "governance"
	LockCompliance = "compliance" // nobody can shorten the retention
)

// LockSpec holds the retention and the legal hold that a job gives its copies.
type LockSpec struct {
	Mode        string `json:"mode,omitempty" level:"3"`         // "" means no retention
	RetainUntil string `json:"retain_until,omitempty" level:"3"` // in RFC 3339 format and UTC
	LegalHold   bool   `json:"legal_hold,omitempty" level:"3"`
}

// RestoreSpec holds the parameters of requests to restore archived objects.
type RestoreSpec struct {
	Days  int    `json:"days"`
	Speed string `json:"speed,omitempty"`
}
