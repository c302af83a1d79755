// Package localrun runs one job on this machine, for copy, sync, import and the other local commands.
// The job runs on a single-node cluster inside this process, whose state directory allows an
// interrupted run to resume.
//
// Each run compares the wanted job with the stored one (decide.go), then submits, edits, resumes or
// restarts it (run.go). A resumed pass is compared again before it counts (resumed.go).
// The files named since*.go record what earlier passes have covered, so that a relative --since does
// not miss any objects. A job with the key watch runs until a signal arrives (watch.go).
package localrun

import (
	"context"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/switchover"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// Options configures a Runner.
type Options struct {
	// Repeats is set if further passes will follow. Late bucket settings then stay pending.
	Repeats bool
	// Repairs is set if the caller will repair the differences that a verify job finds.
	Repairs bool
	// Final is set if writes to the source have stopped. The run then finishes the migration.
	Final bool
	// NewCheck returns the runner and the UI for the check of a migration. It is required with Final or
	// Cutover.
	NewCheck func(context.Context, *conf.Job) (*Runner, UI, error)
	// Release ends the protection of the destination before the pass.
	Release bool
	// RetryFailed retries the failures and dead links of the last pass, instead of starting another.
	RetryFailed bool

	StateDir      string // "" means the user's state directory
	Limits        machine.Limits
	Zone          string           // the time zone of the job's timetables; "" means the local one
	Restart       bool             // discard the job's state and restart from scratch
	RelativeSince bool             // filter.since was given as an age
	OutageTimeout time.Duration    // how long a run waits for an unavailable store
	Signals       <-chan os.Signal // the first signal stops the run gracefully, the second immediately

	OnSettled func(transfer.Settled)       // called concurrently with each outcome of Run; may be nil
	OnPlanned func(transfer.Preview) error // called with each key of DryRun or Survey; may be nil

	// ConfirmDeletions, if not nil, is called before a pass deletes anything. If it returns false,
	// the pass keeps the objects. It must return when its context is done.
	ConfirmDeletions func(context.Context, *Deletions) (bool, error)
	// ConfirmExcess, if not nil, is called instead for deletions that exceed the job's limits, once for
	// each bucket. If it returns false, the pass fails as it would without the question.
	ConfirmExcess func(context.Context, *Deletions) (bool, error)

	// Watch is required for a job with the key watch, which must not have ConfirmDeletions.
	Watch WatchUI
	// Cutover, if not nil, makes a watching run end with a cutover.
	Cutover CutoverUI
	// ShortCutover makes that cutover compare after the switch, instead of being strict.
	ShortCutover bool
	// NewSwitch, if not nil, makes a watching run end with a switch through a gate. Cutover must then be nil.
	NewSwitch func(switchover.Host) *switchover.Switch

	ArchivedEvery time.Duration // see scheduler.LeaderConfig; 0 means its default
	RetryAfter    time.Duration // see scheduler.LeaderConfig; 0 means its default

	TimeScale protocol.TimeScale // scales the time that a watching run takes to stop; for tests
}

// UI is the interface through which a run interacts with the user.
type UI interface {
	// Notef prints a one-line status message.
	Notef(format string, args ...any)
	// ConfirmStartOver asks whether to discard a stored job that has the same ID but a different
	// type or locations.
	ConfirmStartOver(id string, diffs []job.Difference) bool
	// Started is called once the job's pass is running.
	Started(*fsm.Job)
	// ShowProgress polls and displays the job's progress until ctx is done.
	ShowProgress(ctx context.Context, poll func() Progress)
	// Stopped is called when the run ends before the pass does.
	Stopped(*fsm.Job) error
	// Finished reports the result of a pass. It returns whether to retry the failed objects, or the
	// error that the run should return.
	Finished(*Result) (retry bool, err error)
}

// Progress is the progress of a job, including its running tasks.
type Progress struct {
	scheduler.Status       // as of the worker's last poll
	Sent             int64 // bytes that this process has written

	Buckets []string // the source buckets that a parent is working on
	// Largest holds the largest objects in flight. For a parent, their keys start with the bucket.
	Largest []transfer.ActiveObject
}

// MaxLargest limits the length of Progress.Largest.
const MaxLargest = 3

// Runner is one run of a job. Only one of Run, DryRun and Survey may be called, and only once.
type Runner struct {
	env     *job.Env
	opts    Options
	job     *conf.Job
	sides   job.Sides
	want    fsm.Spec
	check   *conf.Job      // the verify job for job, from before that was resolved
	checked *Runner        // for the check of a migration, the migration; otherwise nil
	list    *job.LocalList // nil unless the job uses a local list file
	paths   jobPaths
	// pathsErr is the reason why paths is empty. It is not always fatal, because dry runs and list
	// jobs can work without state.
	pathsErr error

	ui     UI
	stop   *process.Stopper
	engine *engine
	since  *sincePlan // set before the worker starts

	began   bool             // a pass has started, so the state is worth keeping
	resumed uint64           // the pass being resumed from an earlier run; 0 if there is none
	ended   *fsm.Job         // the job's state after its last pass; nil if no pass has ended
	summary *audit.Summary   // of that pass
	doubted int64            // see fsm.SubmitJob
	held    fsm.DeleteLimits // deletion limits inherited from a discarded job

	started time.Time // when Run was called
	// retriesURLs is set if the run only retries the URLs that an earlier one did not download.
	retriesURLs bool
	// outdated is the job after its resumed pass, once this run has started another one to catch up.
	outdated atomic.Pointer[fsm.Job]

	unordered []string // the sides whose listing order the user has been warned about

	broken brokenLinks

	caughtUp chan change.Sink // see observedSink

	switcher     *switchover.Switch // nil without Options.NewSwitch
	switchRemedy *migration.Remedy  // for the job as the switch last saw it

	filter atomic.Pointer[filter.Filter] // the filter of the current pass
	gate   deleteGate
	single atomic.Bool // the source is a single object
	// afterMove is set if a move has deleted objects from the source of the job.
	afterMove atomic.Bool
	// releases holds, by job and key, the advised release of each moved object that a copy would replace, or "".
	releases sync.Map
	hashed   atomic.Bool // the destination hashes objects before it writes them
}

// New resolves and validates a job, and assigns it the default ID if it has none. The Runner
// takes ownership of env. New does not open the job's state.
func New(ctx context.Context, env *job.Env, j *conf.Job, opts Options) (*Runner, error) {
	if err := checkParent(j, opts); err != nil {
		return nil, err
	}
	check := AsCheck(*j)
	env.ProtectOwn()
	ends, err := env.ResolveSides(ctx, j)
	if err != nil {
		return nil, err
	}
	if err := env.CheckSupported(ctx, j, ends); err != nil {
		return nil, err
	}
	if j.ID == "" {
		if j.ID, err = chooseID(env, opts.StateDir, j, ends); err != nil {
			return nil, err
		}
	}
	env = env.ForJob(j.ID)
	list, err := env.ReadList(ctx, j, ends)
	if err != nil {
		return nil, err
	}
	rn := &Runner{env: env, opts: opts, job: j, check: check, sides: ends, want: job.SpecOf(env.Stores, j, ends), list: list}
	if ends.Source.At.Options.Get("links") == "follow" {
		rn.broken.observe(&rn.opts)
	}
	rn.caughtUp = make(chan change.Sink)
	rn.gate.enabled = opts.ConfirmDeletions != nil
	rn.paths, rn.pathsErr = pathsOf(env, opts.StateDir, j.ID)
	if rn.pathsErr == nil {
		protectStates(env.Own, rn.paths)
	}
	return rn, nil
}

// Run opens the state and starts or resumes the job. It returns when the job finishes or a signal
// arrives. MakeStateDir must have succeeded first. ended is the job's state after the pass, or nil
// if the pass has not ended; it may be set even if err is not nil.
func (rn *Runner) Run(ctx context.Context, ui UI) (ended *fsm.Job, err error) {
	stop := process.WatchSignals(ctx, rn.opts.Signals)
	defer stop.Close()
	return rn.runUntil(stop, ui)
}

// Source returns the job's source.
func (rn *Runner) Source() *job.Side { return rn.sides.Source }

// Copied returns the number of objects copied in the passes that Run has finished.
func (rn *Runner) Copied() (n int64) {
	for _, j := range []*fsm.Job{rn.outdated.Load(), rn.ended} {
		if j != nil {
			n += j.Counts.Copied
		}
	}
	return n
}

// CheckKeys returns the error with which wrong keys would end a copy job, which spares the user a needless
// question. It skips a job for all buckets, whose buckets fail separately and with another exit code.
func (rn *Runner) CheckKeys(ctx context.Context) error {
	if rn.want.Buckets.All {
		return nil
	}
	return rn.env.CheckKeys(ctx, rn.sides.Source, rn.sides.Destination)
}

func (rn *Runner) runUntil(stop *process.Stopper, ui UI) (ended *fsm.Job, err error) {
	rn.started = time.Now()
	rn.env.OnFilter, rn.env.OnListVersion = rn.useFilter, rn.checkListVersion
	var warned sync.Map // A run may open its list several times.
	rn.env.ListWarning = func(_, text string) {
		if _, again := warned.LoadOrStore(text, true); !again {
			rn.env.Warnf("%s", text)
		}
	}
	rn.ui, rn.stop = ui, stop
	err = rn.sides.MarkWrongKey(rn.stop.WrapError(rn.run()))
	return rn.ended, err
}
