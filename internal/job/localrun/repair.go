package localrun

import (
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// AsCheck returns a verify job for the source, destination and filter of j, which may be a copy
// job. It drops the options that write to the destination.
func AsCheck(j conf.Job) *conf.Job {
	job.MakeCheck(&j.Spec)
	return &j
}

// Repair holds the two jobs that repair the differences that a verify job found. Both cover exactly
// the objects that are missing or different, and should be run with Options.Restart.
type Repair struct {
	Copy, Verify *conf.Job
	// List is the file that names the objects, or "" if the source is a single object. The caller
	// should remove it after running the jobs, because it may contain signed URLs.
	List string
}

// PlanRepair writes the list of the repairable objects and returns the jobs that repair them. The
// jobs take all other options from base, which is the argument that was passed to AsCheck. The copies also
// get the properties that the job which made them preserves.
func (r *Result) PlanRepair(base conf.Job) (*Repair, error) {
	repair := &Repair{}
	// The list is already filtered.
	base.Filter, base.List, base.VerifyUntil, base.Schedule = conf.Filter{}, "", time.Time{}, fsm.Schedule{}
	if !r.rn.single.Load() {
		repair.List = filepath.Join(r.rn.paths.dir, "repair.list")
		err := fsutil.WriteStream(repair.List, func(w io.Writer) error {
			return job.WriteRepairList(r.rn.stop.Hard, w, r.rn.engine.spool, r.Job, r.rn.sides.Source.At.Scheme == store.ListScheme)
		})
		if err != nil {
			return nil, fmt.Errorf("list the objects to repair: %w", err)
		}
		source := r.rn.sides.Source
		useList(&base, job.RevealSecretHeaders(source.At, source.Credentials), repair.List)
	}
	// Derived IDs cannot be those of the user's own jobs, whose state a restart would discard.
	sum := sha256.Sum256([]byte(r.Job.ID))
	repair.Verify = AsCheck(base)
	repair.Verify.ID = fmt.Sprintf("recheck-%x", sum[:6])
	if strings.HasPrefix(base.Verify, "sample:") {
		repair.Verify.Verify = "reread" // A sample would cover only some of the repaired objects.
	}
	if made := r.findMaker(); made != nil {
		base.InheritProperties(made)
	} else if r.keptOwners() { // That job has run elsewhere, and was probably a migration.
		made := fsm.Spec{Preserve: base.Preserve}
		made.Preserve.Owner, made.Preserve.Xattrs = true, true
		base.InheritProperties(&made)
	}
	job.MakeRepair(&base.Spec)
	base.ID, base.Verify = fmt.Sprintf("%s%x", repairPrefix, sum[:6]), "checksum"
	repair.Copy = &base
	return repair, nil
}

// useList restricts j to the objects in the file list. If the source is a URL list, the file
// replaces that list.
func useList(j *conf.Job, source store.Location, list string) {
	if source.Scheme != store.ListScheme {
		j.Filter.KeysFrom = list
		return
	}
	at := store.Location{Scheme: store.ListScheme, Path: list, Options: map[string][]string{}}
	for name, values := range source.Options {
		if !listformat.IsOption(name) {
			at.Options[name] = values
		}
	}
	j.Source.URL = at.String()
}
