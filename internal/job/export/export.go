package export

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The supported export formats.
const (
	Ossimport   = "ossimport"
	Osstransfer = "osstransfer"
)

// Job is the input of an export.
type Job struct {
	client.Job
	Type   string            // copy, verify or list
	Source string            // the source URL
	Hosts  map[string]string // host addresses by node ID; may be incomplete
	// Records calls visit once for each object, with its latest record. It returns the records that
	// could not be read.
	Records func(visit func(*record.Record) error) (missing client.Missing, err error)

	partial bool // Records omits the objects that succeeded
}

// Result describes a finished export.
type Result struct {
	ID      string   `json:"id"`
	Folder  string   `json:"folder"`
	Objects int64    `json:"objects"` // number of objects exported
	Failed  int64    `json:"failed"`
	Missing int64    `json:"missing,omitempty"` // number of records that could not be read
	Notes   []string `json:"notes,omitempty"`   // omissions and deviations from the original format
}

// writer writes one tool's files into a temporary directory.
type writer interface {
	add(r *record.Record) error
	// end finishes the files. It returns the given notes, followed by any of its own.
	end(notes []string) ([]string, error)
}

// extra is the outcome of an object that a verify job found only at the destination.
const extra record.Outcome = "extra"

// ErrExists means that the export's target directory already exists.
var ErrExists = errors.New("already exists")

// Write exports a job to dir, using the directory layout of the tool that format names. It replaces
// the job's automatic files, but no others. Either all files appear or none do.
func Write(dir, format string, j *Job) (*Result, error) {
	f := folderOf(dir, format, j.ID)
	if f.exists() && !f.isAutomatic() {
		place := string(f)
		return nil, fmt.Errorf("%s %w, and an export never overwrites files; to export again, choose a different "+
			"directory, or rename this one first: %s", place, ErrExists, cmdline.Join("mv", place, unusedName(place)))
	}
	return f.build(format, j, func(built string, _ *Result) error {
		if !f.hasStamps() {
			return os.Rename(built, string(f))
		}
		return f.locked(func() error { return f.replace(built, stamp{Version: versionOf(&j.Job)}) })
	})
}

// fill writes the export's files into dir.
func fill(dir, format string, j *Job) (*Result, error) {
	n := &names{job: j, at: placeOf(j.Source)}
	var w writer
	var err error
	if format == Ossimport {
		w = &ossimport{dir: dir, names: n, tasks: map[taskKey]*task{}}
	} else if w, err = newOsstransfer(dir, n); err != nil {
		return nil, err
	}
	result := &Result{ID: j.ID}
	missing, err := j.Records(func(r *record.Record) error {
		if r.Outcome == record.Deleted || r.Outcome == record.Kept || r.Outcome == record.Incomplete || r.Outcome == record.Version ||
			r.Outcome.IsMove() {
			// The old tools have no deletions, and the object is exported through its "extra"
			// record. An incomplete one has another record too, or is a directory.
			return nil
		}
		result.Objects++
		if r.Outcome == record.Failed {
			result.Failed++
		}
		return w.add(r)
	})
	result.Missing = missing.Records
	notes, endErr := w.end(unsettled(j, missing))
	result.Notes = slices.Concat(notes, n.notes())
	return result, errors.Join(err, endErr)
}

// unsettled returns notes about the objects that are missing from the export.
func unsettled(j *Job, missing client.Missing) (notes []string) {
	switch j.State {
	case fsm.Succeeded, fsm.Failed, fsm.Waiting:
	default:
		notes = append(notes, fmt.Sprintf("the job is %s, so objects that have not been processed yet are not listed", j.State))
	}
	if n := j.Tasks.Failed; n > 0 {
		notes = append(notes, display.Plural(n, "key range was", "key ranges were")+" abandoned; the affected objects are not listed")
	}
	if missing.Records > 0 {
		notes = append(notes, display.Plural(missing.Records, "record", "records")+" could not be read; the affected objects are not listed"+
			audit.MissingKeysText(missing.Ranges))
	}
	return notes
}

// names formats object names as the old tools did, and counts those that had to be encoded or
// redacted.
type names struct {
	job             *Job
	at              store.Location
	encoded, signed int64
}

func placeOf(url string) store.Location {
	if ref, ok := remote.ParseRef(url); ok {
		return store.Location{Bucket: ref.Bucket, Path: ref.Path}
	}
	at, err := store.Parse(url)
	if err != nil {
		return store.Location{} // keys are then written without a prefix
	}
	return at
}

// line encodes a name as a line of a key list.
func (n *names) line(name string) string {
	text := keylist.EncodeKey(name)
	if text != name {
		n.encoded++
	}
	return text
}

func (n *names) notes() (notes []string) {
	if n.encoded > 0 {
		notes = append(notes, `encoded as \b64:BASE64, which only Brigade can read: `+display.Plural(n.encoded, "name", "names")+
			` containing a tab, a line break or other bytes that cannot appear in a list`)
	}
	if n.signed > 0 {
		notes = append(notes, display.Plural(n.signed, "URL contains", "URLs contain")+" a signature or password, which was redacted")
	}
	return notes
}

// whole returns the name that osstransfer uses for an object: its full key in the bucket, its path
// on disk or its URL.
func (n *names) whole(r *record.Record) string {
	if n.at.Scheme == store.ListScheme && r.Origin != "" {
		if strings.Contains(r.Origin, store.Hidden) {
			n.signed++
		}
		return n.line(r.Origin)
	}
	key := r.RawKey()
	if n.at.Scheme == store.ListScheme || n.at.Path == "" {
		return n.line(key)
	}
	if n.job.Objects.Found <= 1 && path.Base(n.at.Path) == key { // the source is a single object
		return n.line(n.at.Path)
	}
	return n.line(strings.TrimSuffix(n.at.Path, "/") + "/" + key)
}
