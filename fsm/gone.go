package fsm

import (
	"fmt"
	"slices"
)

// SourceDirs is a job's record of the directories that its source must keep; see store.SourceDirs. It is
// immutable.
type SourceDirs struct {
	Root    string   `json:"root,omitempty" level:"8"`
	Mounts  []string `json:"mounts,omitempty" level:"8"`
	Retired []string `json:"retired,omitempty" level:"8"`
}

// maxGoneDirs limits the length of Job.GoneDirs and SourceDirs.Retired.
const maxGoneDirs = 64

// noteSourceDirs applies what an advance has found out about the source's directories. A job has no record
// until a pass has seen files, so that SourceEmptied covers the first pass after an upgrade.
func (j *Job) noteSourceDirs(c *AdvanceTask) {
	if c.SourceDirs != nil && (j.SourceDirs != nil || c.SourceDirs.Root != "") {
		j.SourceDirs = c.SourceDirs
	}
	j.GoneDirs = union(j.GoneDirs, c.GoneDirs, maxGoneDirs)
}

// hasGoneDirs reports whether the pass has found an empty directory in the place of one with files.
func (j *Job) hasGoneDirs() bool { return len(j.GoneDirs) > 0 }

// goneReason returns the failure reason for a job for which hasGoneDirs is true.
func (j *Job) goneReason() string {
	problem := "the source had files, but is now another, empty directory"
	if dir := j.GoneDirs[0]; dir != "" {
		problem = fmt.Sprintf("the source had a mount with files at %q, which is now an empty directory", truncate(dir))
	}
	return problem + "; is it mounted? If it has gone for good, accept that once with --restart or ctl redo"
}

// acceptedDirs returns the record with which a job is restarted from scratch, or nil.
func (j *Job) acceptedDirs() *SourceDirs {
	retired := j.GoneDirs
	if j.SourceDirs != nil {
		retired = union(retired, j.SourceDirs.Retired, maxGoneDirs)
	}
	if len(retired) == 0 {
		return nil
	}
	return &SourceDirs{Retired: retired}
}

// HasRetiredSource reports whether an operator has accepted that the whole source has gone.
func (j *Job) HasRetiredSource() bool {
	return j.SourceDirs != nil && slices.Contains(j.SourceDirs.Retired, "")
}
