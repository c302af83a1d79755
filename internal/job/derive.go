package job

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// This file derives the jobs that verify and repair a copy job, for both local commands and nodes.

// MakeCheck turns the spec of a copy job into that of a verify job, without the options that write.
func MakeCheck(spec *fsm.Spec) {
	// A job ignores its trash directory even if it deletes nothing, so backups are not differences.
	spec.Delete = fsm.DeleteSpec{Trash: cmp.Or(spec.Delete.Trash, spec.BackupDir)}
	if spec.Type == fsm.TypeCopy && !spec.Preserve.Refresh { // Such a job lets tags go out of date.
		spec.Preserve.Tags = false
	}
	spec.Type, spec.Update, spec.BackupDir = fsm.TypeVerify, false, ""
	spec.Move, spec.Migration = fsm.MoveSpec{}, fsm.MigrationSpec{}
}

// MakeRepair changes a spec to copy every object that it selects, and to delete none. An ordinary
// comparison would skip a corrupt object whose listing entry looks correct.
func MakeRepair(spec *fsm.Spec) {
	spec.Type, spec.Delete = fsm.TypeCopy, fsm.DeleteSpec{Trash: spec.Delete.Trash}
	spec.Move, spec.Migration = fsm.MoveSpec{}, fsm.MigrationSpec{HideNewer: spec.Migration.HideNewer, SameObjects: spec.Migration.SameObjects}
	if spec.Compare != "missing" { // That rule never overwrites.
		spec.Compare = "always"
	}
}

// Repairable returns the number of missing and different objects that a finished verify job found.
func Repairable(j *fsm.Job) int64 {
	if j.Type != fsm.TypeVerify || j.State == fsm.Paused {
		return 0
	}
	return j.Classes[audit.ClassMissing] + j.Classes[audit.ClassDiffers]
}

// WriteRepairList writes the objects that a verify job found missing or different, as a key list or, if
// urls is set, as a URL list. It holds one segment of records in memory at a time.
func WriteRepairList(ctx context.Context, w io.Writer, spool transfer.Spool, check *fsm.Job, urls bool) error {
	if _, err := fmt.Fprintln(w, audit.ListHeader); err != nil {
		return err
	}
	return audit.EachRecord(ctx, spool, check.Failed, func(failed *record.Record) error {
		if failed.Class != audit.ClassMissing && failed.Class != audit.ClassDiffers {
			return nil
		}
		line := keylist.EncodeKey(failed.RawKey())
		if urls {
			line = audit.URLListLine(failed)
		}
		_, err := fmt.Fprintln(w, line)
		return err
	})
}
