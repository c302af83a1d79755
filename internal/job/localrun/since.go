package localrun

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// sincePlan determines which objects a run selects by time. A relative --since selects the objects
// modified within that period, plus everything that changed or arrived since the job last covered
// the source. Real runs and dry runs use the same plan.
type sincePlan struct {
	paths   jobPaths
	history *history
	dirs    dirIndex   // current index of the source; nil if the job keeps none
	anchors []anchor   // current anchors of a file source
	pass    passRecord // the pass to start; its Since goes into the job's spec

	newBaseline baseline // nil unless this run has listed the baseline, which must then be saved

	// requested is the time that a relative --since resolves to. It is zero if --since is not
	// relative.
	requested time.Time
	catchUp   filter.CatchUp
}

// planSince computes this run's sincePlan, prints its warning if any, and stores its start time in
// the wanted spec. stored is the stored job, or nil. planSince writes nothing to disk.
func (rn *Runner) planSince(ctx context.Context, stored *fsm.Job) (err error) {
	p := &sincePlan{paths: rn.paths, pass: passRecord{
		Pass: 1, Began: time.Now().UnixNano(), Selection: selectionOf(&rn.want),
		Since: rn.want.Filter.Since, Relative: rn.opts.RelativeSince,
	}}
	var before fsm.Spec
	if stored != nil {
		p.pass.Pass = stored.Pass + 1
		if before, err = job.DecodeSpec(stored); err != nil {
			return err
		}
	}
	if p.history, err = readHistory(filepath.Join(rn.paths.dir, historyName), stored, &before); err != nil {
		return err
	}
	if before.Source.URL != job.RedactedURL(rn.want.Source.URL) {
		// With other options, such as links=follow, the source may have objects that no pass has seen.
		p.history.Complete = nil
	}
	if p.pass.Relative && p.history.First != 0 {
		p.widen(stored, rn.want.Filter.MinAge.Nanos)
	} else if p.pass.Relative && rn.want.Watch.Enabled() {
		// Include the old files that arrive during the run, as a second run would.
		p.requested = time.Unix(0, p.pass.Since)
		p.catchUp = filter.CatchUp{Modified: p.requested, Arrived: time.Unix(0, p.pass.Began)}
	}
	if rn.sides.Source.At.Scheme != "file" {
		// An object store reports the upload time as the modification time.
		p.catchUp.Arrived = time.Time{}
	} else if err := p.findMoved(ctx, rn.sides.Source); err != nil {
		return err
	}
	if rn.sides.Source.At.Scheme == "file" && p.pass.Relative {
		source := store.Config{Location: rn.sides.Source.At, Role: store.RoleSource, Guard: rn.env.Own}
		if err := p.loadBaseline(ctx, source); err != nil {
			return err
		}
	}
	if text := p.warning(); text != "" {
		rn.env.Warnf("%s", text)
	}
	rn.since, rn.want.Filter.Since = p, p.pass.Since
	return nil
}

// warning returns a warning if an earlier full copy is incomplete, or "" otherwise.
func (p *sincePlan) warning() string {
	switch {
	case p.pass.Relative && p.pass.Since == 0:
		return "an earlier run without --since did not copy everything, so this run includes objects of any age; " +
			"use --restart to include only recent ones"
	case p.pass.Since != 0 && len(p.history.Unfinished) > 0:
		return "an earlier run without --since did not copy everything, and this run excludes old objects; " + "repeat the earlier run to complete the copy"
	}
	return ""
}

// widen extends a relative --since back to the point that earlier passes have covered. minAge is
// the job's minimum age in nanoseconds.
func (p *sincePlan) widen(stored *fsm.Job, minAge int64) {
	p.requested = time.Unix(0, p.pass.Since)
	if p.history.owesOldObjects(p.pass.Selection) {
		p.pass.Since, p.catchUp.Moved = 0, map[string]bool{"": true}
		return
	}
	modified, arrived := p.history.reach(p.pass.Selection, minAge)
	last := p.history.Last
	sameRun := last.Relative && last.Since != 0 && last.Pass == stored.Pass && last.Selection == p.pass.Selection
	if sameRun && !fullySucceeded(stored) {
		modified = last.Since // Keep the spec unchanged, so that an interrupted pass is resumed.
	}
	p.pass.Since = min(p.pass.Since, modified)
	p.catchUp = filter.CatchUp{Modified: time.Unix(0, p.pass.Since), Arrived: time.Unix(0, arrived)}
}

// findMoved finds the directories that were moved into the source. It relies on an index of the
// source's directories, which a job creates on its first relative --since and updates on every
// later run.
func (p *sincePlan) findMoved(ctx context.Context, source *job.Side) (err error) {
	p.anchors = p.history.nextAnchors(file.Anchors(source.At))
	var known dirIndex
	if p.history.First != 0 {
		if known, err = readDirIndex(filepath.Join(p.paths.dir, dirIndexName)); err != nil {
			return err
		}
	}
	if known == nil && !p.pass.Relative {
		return nil
	}
	after := p.pass.Began
	if !p.catchUp.Arrived.IsZero() {
		after = p.catchUp.Arrived.UnixNano()
	}
	var moved map[string]bool
	if p.dirs, moved, err = known.refresh(ctx, source.At, p.history, after); err != nil {
		return err
	}
	for _, a := range p.anchors {
		if a.Placed > after {
			moved[string(a.Path)] = true
		}
	}
	maps.Copy(moved, p.catchUp.Moved)
	p.catchUp.Moved = moved
	return nil
}

// apply adds the plan to the filter of an opened job. It sets Since, which also limits deletions,
// to the time that the user asked for.
func (p *sincePlan) apply(f *filter.Filter) {
	if !p.requested.IsZero() {
		f.Since, f.CatchUp = p.requested, p.catchUp
	}
}

// saveHistory records the planned pass of j. It must be called before the pass can start.
func (p *sincePlan) saveHistory(j *fsm.Job) error {
	p.history.Last = p.pass
	if err := p.history.write(filepath.Join(p.paths.dir, historyName), j); err != nil {
		return fmt.Errorf("save the job's history: %w", err)
	}
	return nil
}

// saveDirs stores the source's anchors and indexes. It must be called only after j's pass has
// started, which proves that the source is not an empty mount point.
func (p *sincePlan) saveDirs(j *fsm.Job) (err error) {
	if p.anchors != nil {
		p.history.Anchors = p.anchors
		if err := p.saveHistory(j); err != nil {
			return err
		}
	}
	if p.newBaseline != nil {
		if err := p.newBaseline.write(filepath.Join(p.paths.dir, baselineName)); err != nil {
			return fmt.Errorf("save the index of source files: %w", err)
		}
	}
	path := filepath.Join(p.paths.dir, dirIndexName)
	if p.dirs == nil {
		err = os.Remove(path)
	} else {
		err = p.dirs.write(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("save the index of source directories: %w", err)
	}
	return nil
}
