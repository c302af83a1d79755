package importer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/display"
	"github.com/bucketbrigade/brigade/internal/exitcode"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/process"
	"github.com/bucketbrigade/brigade/scheduler/follow"
)

// A local job is cut over after a last pass (Importer.Complete), or step by step while it watches
// (Options.Cutover). Either way its state then protects what applications write to the destination.
// Other jobs cannot see that state, so a file in the state directory names the protected locations.

// CutoverUI guides the user through the cutover of a watching run. Its method is not called
// concurrently with those of WatchUI.
type CutoverUI interface {
	// Ask asks the user to take fsm.StepStopped or fsm.StepSwitched. It returns a channel that is closed
	// when the user confirms the step. leftovers lists what stays behind.
	Ask(step fsm.CutoverStep, leftovers []client.Leftover) <-chan struct{}
}

// Migration is the plan of a migration's next run.
type Migration struct {
	*plan.Forecast
	// Protected is the time of the job's cutover, or zero if it has had none.
	Protected time.Time
	// First is set if the job has not run before, so that no object at the destination is its own.
	First bool
}

// PlanMigration forecasts the next pass, taking the job's state into account. It fails if the pass
// could undo what applications have done since a cutover. It may be called before Run.
func (im *Importer) PlanMigration(ctx context.Context) (*Migration, error) {
	state, err := peekJob(ctx, im.env, im.paths, im.job.ID)
	if err != nil && !im.opts.Restart {
		return nil, exitcode.FatalError(err)
	}
	m, s := &Migration{First: state.Job == nil}, im.Survey()
	s.Stored = state.Find
	if j := state.Job; j != nil && j.Cutover().Ready != 0 {
		m.Protected = time.Unix(0, j.Cutover().Ready)
	}
	if err := im.checkProtections(ctx, !m.Protected.IsZero()); err != nil {
		return nil, err
	}
	if !im.opts.Release {
		s.ProtectSince = m.Protected
	}
	if !s.ProtectSince.IsZero() && im.want.Watch.Enabled() {
		return nil, exitcode.UsageError(errors.New("the migration has been cut over, so it no longer follows changes; " +
			"use --final to compare again, or --release if applications never switched"))
	}
	if im.opts.Final && state.Job != nil { // A pass deletes no object that has only just been written.
		awaitQuiet(ctx, state.Job)
	}
	m.Forecast, err = s.Forecast(ctx, plan.Options{Grows: !im.opts.Limits.ExplicitConcurrency})
	return m, err
}

// step commits a step of the job's cutover.
func (im *Importer) step(ctx context.Context, step fsm.CutoverStep) error {
	j := im.engine.job(im.want.ID)
	return im.engine.propose(ctx, fsm.StepCutover{Job: j.ID, Nonce: j.Nonce, Step: step, Strict: step == fsm.StepStopped})
}

// release ends the protection of the job's destination.
func (im *Importer) release(ctx context.Context) error {
	if j := im.engine.job(im.want.ID); j != nil && j.Cutover().Ready != 0 {
		if err := im.step(ctx, fsm.StepRelease); err != nil {
			return err
		}
	}
	found, err := im.overlappingProtections(ctx)
	for _, p := range found {
		err = errors.Join(err, os.Remove(p.file))
	}
	return err
}

// Complete protects the destination after Run has ended the last pass, applies the settings that have
// waited for that, and reports the pass to ui. Call it only if it is safe to switch: a protected pass
// cannot update tags and holds, because an application may have set them.
func (im *Importer) Complete(ctx context.Context, ui UI) (ended *fsm.Job, err error) {
	im.ui, im.stop = ui, process.WatchSignals(ctx, im.opts.Signals)
	defer im.stop.Close()
	if err := im.openEngine(im.stop.Hard); err != nil {
		return im.ended, exitcode.FatalError(fmt.Errorf("protect the destination: %w", err))
	}
	err = im.complete()
	return im.ended, cmp.Or(err, exitcode.FatalOrNil(im.engine.close()))
}

func (im *Importer) complete() error {
	j := im.engine.job(im.want.ID)
	if j == nil || !j.Rests() || j.Finished != im.ended.Finished {
		return exitcode.FatalError(errors.New("another run has changed the job since its last pass; run the command again"))
	}
	im.completing.Store(true)
	if err := im.protectAfter(j); err != nil {
		return exitcode.FatalError(err)
	}
	im.engine.startWorker()
	j, err := im.wait()
	if err != nil {
		return err
	}
	im.ended = j
	result, err := im.collect(j, im.stats)
	if err != nil {
		return exitcode.FatalError(err)
	}
	_, err = im.ui.Finished(result)
	return err
}

// protectAfter completes the cutover of a job whose last pass has ended.
func (im *Importer) protectAfter(j *fsm.Job) error {
	if j.Cutover().Ready == 0 && j.Counts.Copied+j.Counts.Failed > 0 { // Its writes must not look like an application's.
		awaitQuiet(im.stop.Soft, j)
	}
	if err := im.step(im.stop.Hard, fsm.StepFinal); err != nil {
		return fmt.Errorf("protect the destination: %w", err)
	}
	return im.shareProtection()
}

// awaitQuiet waits until stores, which report whole seconds, show all of a job's writes as past.
func awaitQuiet(ctx context.Context, j *fsm.Job) {
	wait := follow.QuietPeriod
	if j.Rests() && !j.Limits.Watch.Enabled() {
		wait = min(wait, time.Until(time.Unix(0, j.Finished).Add(wait)))
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
}

// protection is the content of the file that names the destinations of one job's cutover.
type protection struct {
	Job          string         `json:"job"`
	Since        time.Time      `json:"since"`
	Destinations []fsm.Location `json:"destinations"`

	file string
}

func (p jobPaths) protections() string { return filepath.Join(p.destinations(), "protected") }

// shareProtection saves the destinations that the job's cutover protects.
func (im *Importer) shareProtection() error {
	root := im.engine.job(im.want.ID)
	p := protection{Job: root.ID, Since: time.Unix(0, root.Cutover().Ready).UTC()}
	for _, j := range append(im.engine.children(root), root) {
		if ends := job.LocateStored(j); ends != nil {
			p.Destinations = append(p.Destinations, ends.Destination)
		}
	}
	data, _ := json.Marshal(p) // always encodes
	err := os.MkdirAll(im.paths.protections(), 0o700)
	if err == nil {
		err = cluster.WriteFile(filepath.Join(im.paths.protections(), root.ID+".json"), data)
	}
	if err != nil {
		return fmt.Errorf("record the cutover for other migrations: %w", err)
	}
	return nil
}

// checkProtections rejects a job that would write to a destination that has been cut over, unless
// its own state protects that destination. The argument protected is true if the job has a cutover.
func (im *Importer) checkProtections(ctx context.Context, protected bool) error {
	found, err := im.overlappingProtections(ctx)
	if err != nil || im.opts.Release {
		return exitcode.FatalOrNil(err)
	}
	for _, p := range found {
		if p.Job != im.want.ID || !protected {
			return exitcode.UsageError(fmt.Errorf("job %s completed a migration to this destination at %s, and this command could "+
				"overwrite or delete what applications have written since; repeat the command of that migration, choose other "+
				"buckets, or use --release if applications never switched", display.Printable(p.Job), p.Since.Format(time.RFC3339)))
		}
	}
	return nil
}

// overlappingProtections returns the saved protections that overlap one of the job's destinations.
func (im *Importer) overlappingProtections(ctx context.Context) (found []protection, err error) {
	entries, err := os.ReadDir(im.paths.protections())
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	own, err := im.destinations(ctx)
	if err != nil {
		return nil, err
	}
	overlaps := func(l fsm.Location) bool {
		return slices.ContainsFunc(own, func(m fsm.Location) bool {
			return l.Server == m.Server && (bytes.HasPrefix(l.Path, m.Path) || bytes.HasPrefix(m.Path, l.Path))
		})
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".json" {
			continue
		}
		p := protection{file: filepath.Join(im.paths.protections(), e.Name())}
		data, err := os.ReadFile(p.file)
		if err == nil {
			err = json.Unmarshal(data, &p)
		}
		if err != nil {
			return nil, fmt.Errorf("read the record of a cutover from %s: %w", p.file, err)
		}
		if slices.ContainsFunc(p.Destinations, overlaps) {
			found = append(found, p)
		}
	}
	return found, nil
}

// destinations returns the locations that the job's next pass would write to.
func (im *Importer) destinations(ctx context.Context) (all []fsm.Location, err error) {
	specs := []fsm.Spec{im.want}
	if im.want.Buckets.All {
		listing, err := im.env.SelectBuckets(ctx, im.sides, im.want)
		if err != nil {
			return nil, err
		}
		specs = nil
		for _, pair := range listing.Buckets {
			specs = append(specs, job.ChildSpec(im.want, pair))
		}
	}
	for _, spec := range specs {
		text, err := job.EncodeSpec(spec)
		if err != nil {
			return nil, err
		}
		if ends := job.LocateStored(&fsm.Job{ID: spec.ID, Spec: text}); ends != nil {
			all = append(all, ends.Destination)
		}
	}
	return all, nil
}

// children returns the children of a parent, or nil for any other job.
func (e *engine) children(j *fsm.Job) (children []*fsm.Job) {
	e.machine.Read(func(s *fsm.State) { children = s.Children(j.ID) })
	return children
}

// guide asks for the next step of the cutover once that step is due. The cutover is strict, so that
// every bucket has its settings before applications use it.
func (w *watchRun) guide(j *fsm.Job) error {
	c := j.Cutover()
	var due fsm.CutoverStep
	switch polling := j.Watch.Feed.State == fsm.FeedPolling; {
	case c.Stage == "" && j.State == fsm.Waiting && (j.InSync() || polling):
		due = fsm.StepStopped
	case c.Stage == fsm.CutoverReady && j.Verdict().Proven():
		due = fsm.StepSwitched
	}
	if w.opts.Cutover == nil || due == "" || due == w.asked {
		return nil
	}
	if due == fsm.StepSwitched {
		if err := w.shareProtection(); err != nil {
			return err
		}
	}
	w.asked, w.confirmed = due, w.opts.Cutover.Ask(due, leftbehind.Shorten(leftbehind.Of(j, w.engine.children(j))))
	return nil
}

// isCutOver reports whether this run has completed a cutover.
func (w *watchRun) isCutOver() bool {
	return w.asked == fsm.StepSwitched && w.current().Cutover().Stage == fsm.CutoverDone
}

// finishCutover reports the final comparison of a completed cutover.
func (w *watchRun) finishCutover() error {
	w.ended = w.engine.job(w.want.ID)
	result, err := w.collect(w.ended, w.lastStats)
	if err != nil {
		return exitcode.FatalError(err)
	}
	_, err = w.ui.Finished(result)
	return err
}
