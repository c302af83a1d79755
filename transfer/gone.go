package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// The first scan of a pass renews the job's store.SourceDirs. Every advance that relies on the absence of
// files then reports the directories in that record that have gone, which fails the pass.

const reasonRetired = "its source directory has gone, and a restart of the job has accepted that"

// excludedDirs is a store.Pruner for the directories that a filter excludes as a whole.
type excludedDirs struct{ filter *filter.Filter }

// PruneReason implements store.Pruner.
func (e excludedDirs) PruneReason(dir string) string { return e.filter.FolderReason(dir) }

// dirTracker returns the source if the task must notice directories that have gone, and nil otherwise.
func (e *taskEnv) dirTracker() store.DirTracker {
	switch job := e.job; {
	case e.task.SourceDirs == nil, job.Type != TypeCopy, job.Follower:
		return nil
	case job.Move != nil: // It empties its source, and a missing disk only delays it.
		return nil
	case job.List != nil, job.SingleKey != nil: // The job names the files that must exist.
		return nil
	}
	tracker, _ := e.job.Source.(store.DirTracker)
	return tracker
}

// knownDirs returns the directories that the task must find.
func (e *taskEnv) knownDirs() store.SourceDirs {
	known := *e.task.SourceDirs
	if d := e.job.Deletes; d != nil && d.AllowEmpty {
		known.Root = ""
		known.Retired = slices.DeleteFunc(slices.Clone(known.Retired), func(dir string) bool { return dir == "" })
	}
	return known
}

// surveyDirs renews Task.SourceDirs, and returns it. The result is nil if the task tracks no directories.
func (t *taskRun) surveyDirs(ctx context.Context) (next *store.SourceDirs, err error) {
	tracker := t.dirTracker()
	if tracker == nil {
		return nil, nil
	}
	next = new(store.SourceDirs)
	err = t.requests.Retry(ctx, func() (err error) {
		*next, err = tracker.SurveyDirs(t.knownDirs(), excludedDirs{t.job.Filter})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	t.task.SourceDirs = next
	return next, nil
}

// findGoneDirs returns Advance.GoneDirs.
func (t *taskRun) findGoneDirs(ctx context.Context) (gone []string, err error) {
	tracker := t.dirTracker()
	if tracker == nil {
		return nil, nil
	}
	err = t.requests.Retry(ctx, func() (err error) {
		gone, err = tracker.FindGone(t.knownDirs(), excludedDirs{t.job.Filter})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	return gone, nil
}

// reliesOnAbsence reports whether an advance of the task takes files that it has not found for deleted.
// Other advances leave the source alone, so that copies are committed even if it hangs.
func (t *taskRun) reliesOnAbsence(a *Advance) bool {
	return t.task.Kind == Scan || t.task.Kind == Range && a.Done || a.Counts.Vanished > 0
}

// isRetired reports whether key is below a directory whose loss an operator has accepted. Its copy may be
// the only one left.
func (e *taskEnv) isRetired(key string) bool {
	if e.task.SourceDirs == nil || len(e.task.SourceDirs.Retired) == 0 {
		return false
	}
	return slices.ContainsFunc(e.knownDirs().Retired, func(dir string) bool {
		return strings.HasPrefix(key, dir) || strings.HasPrefix(key, escape.Key(dir)) // The source may have names=escape.
	})
}
