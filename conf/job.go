package conf

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// MaxFile is the maximum size of a job file in bytes.
const MaxFile = 1 << 20

// ListPrefix is the prefix of a reference to an uploaded list.
const ListPrefix = "segment:"

// MaxPriority is the highest job priority. The lowest is -MaxPriority.
const MaxPriority = 1000

// Job is a parsed job file with defaults filled in. Most keys are stored directly in the embedded
// Spec, which the cluster will store.
type Job struct {
	fsm.Spec

	// These fields shadow the fields of Spec that can only be computed with access to the stores or
	// the cluster key.
	Source      Side
	Destination Side // URL is empty for list jobs
	Filter      Filter
	List        string // ListPrefix plus a segment name; empty if there is no uploaded list

	Preset      string    // PresetMigrate or ""; Validate expands it, and it is not stored
	VerifyUntil time.Time // stored only for verify jobs; zero means no limit

	// SourceOptions holds options that flags add to the source's URL, by name.
	SourceOptions map[string]string
	// DestinationOptions holds options that flags add to the destination's URL, by name.
	DestinationOptions map[string]string
	// Renames is set if the destination's URL names the copy of a single object, and not a directory.
	// Only local commands set it.
	Renames bool

	Notes []Note // messages for the user

	written map[string]position // position of each explicitly set key, by dotted path
	start   position            // position used in errors about missing keys
	stored  []string            // existing patterns of the job being edited

	presetOptions []string            // the names in SourceOptions that only the preset has set
	parseWarnings map[string][]string // warnings from parsing each filter list, by dotted path
}

// Side is the source or the destination of a job.
type Side struct {
	URL          string
	AccessKey    Secret
	SecretKey    Secret
	SessionToken Secret
	CustomerKey  Secret // for SSE-C
}

// Filter selects objects.
type Filter struct {
	Include, Exclude []string
	Since            time.Time // zero means no limit
	MinSize          int64     // in bytes
	KeysFrom         string    // path or URL of a key list; empty means all keys
	KeysRequired     bool      // as written; see Job.RequiresKeys
	KeysWereOptional bool      // the stored job accepts dead links; see Job.KeepAcceptingDeadLinks
	NoDirMarkers     bool      // directory markers are filtered out

	Rules          []string // see fsm.FilterSpec
	MaxSize        *int64   // in bytes; nil means no limit
	MinAge, MaxAge fsm.Age

	// See fsm.FilterSpec for these fields.
	Patterns                                  string
	RcloneRules, TypedRules, ExcludeIfPresent []string
	IgnoreCase                                bool
	ExcludePaths                              []string

	// Keys is the text of the key list if a flag has already read it. KeysFrom then only describes
	// where it came from.
	Keys []byte
}

// Special values of preserve.storage_class.
const (
	ClassKeep    = "keep"
	ClassDefault = "default"
)

// New returns a job that has only default values. Errors about missing keys are attributed to
// origin.
func New(origin string) *Job {
	return &Job{
		Spec: fsm.Spec{
			Type: fsm.TypeCopy, Compare: "default", Verify: "checksum",
			Task:     fsm.TaskSpec{Objects: 10_000, Bytes: 1_000_000_000},
			Preserve: fsm.Preserve{Metadata: true, StorageClass: ClassKeep},
			Archived: "fail", Restore: fsm.RestoreSpec{Days: 3}, Delete: defaultDeletes(),
		},
		written: map[string]position{},
		start:   position{origin: origin},
	}
}

// Load reads the named job file. It reads at most MaxFile+1 bytes, which is enough for Parse to
// detect an oversized file.
func Load(name string) ([]byte, error) {
	f, err := fsutil.OpenInput(name)
	if err != nil {
		return nil, fmt.Errorf("job file %s: %w", name, errors.Unwrap(err))
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("open job file: %w", err)
	}
	if info.IsDir() {
		return nil, &Error{Origin: name, Problem: "is a directory, not a job file"}
	}
	data, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err != nil {
		return nil, fmt.Errorf("read job file: %w", err)
	}
	return data, nil
}

// Parse parses the contents of a job file. name is used in error messages.
func Parse(name string, data []byte) (*Job, error) { return ParseEdited(name, data, nil) }

// ParseEdited is like Parse, but for editing a job whose filter patterns are stored. A list that
// contains only stored patterns is accepted unchanged, because an older version may have stored
// patterns that this version would reject or interpret differently.
func ParseEdited(name string, data []byte, stored []string) (*Job, error) {
	if len(data) > MaxFile {
		return nil, &Error{Origin: name, Problem: "job file is too large", Allowed: fmt.Sprintf("at most %d bytes", MaxFile)}
	}
	data = plainText(data)
	if line := oldFormatLine(data); line > 0 {
		return nil, &Error{Origin: name, Line: line, Column: 1,
			Problem: "the file consists of key=value lines, but has none of the keys of an ossimport or osstransfer job.cfg",
			Allowed: "a YAML job file, or a job.cfg from one of those tools"}
	}
	if err := checkWideCommas(name, data, keyNames()); err != nil {
		return nil, err
	}
	root, err := readYAML(name, data)
	if err != nil {
		return nil, explainTypo(name, data, keyNames(), err)
	}
	j := New(name)
	j.start, j.stored = root.at, stored
	if err := j.apply("", root); err != nil {
		return nil, explainTypo(name, data, keyNames(), err)
	}
	return j, nil
}

// Written reports whether the key with the given dotted path was set explicitly.
func (j *Job) Written(key string) bool {
	_, ok := j.written[key]
	return ok
}

// Fail returns an error about key at the position where the key was set.
func (j *Job) Fail(key, what, allowed string) error {
	at, ok := j.written[key]
	if !ok {
		at = j.start
	}
	return at.fail(key, &problem{what, allowed})
}

// Validate applies the job's preset, and checks for missing and conflicting keys. Call it after all
// keys are set.
func (j *Job) Validate() error {
	if j.Source.URL == "" {
		return j.Fail("source.url", "is missing", "a store URL such as s3://bucket/prefix, or a path")
	}
	if err := cmp.Or(j.applyPreset(), j.checkMove(), j.checkBuckets(), j.checkVersions(), j.checkSet(), j.checkWatch()); err != nil {
		return err
	}
	if err := cmp.Or(j.checkFilter(), j.checkDialect(), j.checkSchedule(), j.checkStopAfter(), j.checkDeletes(), j.checkOverwrites(), j.checkVerify()); err != nil {
		return err
	}
	if j.Type == fsm.TypeList {
		for _, key := range []string{"destination.url", "compare", "verify", "archived", "restore.days", "restore.speed"} {
			if j.Written(key) {
				return j.Fail(key, "cannot be used with type list, which only reads the source", "")
			}
		}
		return nil
	}
	if j.Archived != "restore" {
		for _, key := range []string{"restore.days", "restore.speed"} {
			if j.Written(key) {
				return j.Fail(key, "requires archived: restore", "")
			}
		}
	}
	if j.Destination.URL == "" {
		return j.Fail("destination.url", "is missing", "a store URL such as s3://bucket/prefix, or a path")
	}
	return cmp.Or(j.checkCredentials("source", &j.Source), j.checkCredentials("destination", &j.Destination))
}

func (j *Job) checkCredentials(side string, s *Side) error {
	if s.AccessKey.IsZero() != s.SecretKey.IsZero() {
		have, lacks := "access_key", "secret_key"
		if s.AccessKey.IsZero() {
			have, lacks = lacks, have
		}
		return j.Fail(side+"."+have, "requires "+side+"."+lacks, "both keys or neither")
	}
	if s.AccessKey.IsZero() && !s.SessionToken.IsZero() {
		return j.Fail(side+".session_token", "requires "+side+".access_key", "a session token together with an access key and a secret key")
	}
	return nil
}
