package localcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// describe builds a job's configuration from the arguments, which are a job file or two URLs, and
// from the flags. --set overrides the job file, and a dedicated flag overrides --set.
func describe(args []string, f *importFlags) (*conf.Job, error) {
	job, err := f.baseJob(args)
	if err != nil {
		return nil, exitcode.UsageError(f.explainArgs(args, err))
	}
	if job, err = f.configure(job); err != nil {
		return nil, exitcode.UsageError(err)
	}
	f.tool, f.emptyList = f.otherTool(job, args), job.SelectsNoKeys()
	if f.tool != "" && job.Delete.Mode != "" {
		liftLimits(job)
	}
	if f.tool == "" && f.renames { // "s3 cp" chooses no dialect for one object, but sets this key for an upload.
		f.tool = job.Preserve.MediaTypes
	}
	if err := job.Validate(); err != nil {
		return nil, exitcode.UsageError(err)
	}
	f.notes = append(f.notes, f.warnings(job)...)
	if job.Type == fsm.TypeList && len(args) == 2 {
		f.notes = append(f.notes, conf.Note{Text: "DST is ignored, because a list job only reads SRC and prints its keys"})
	}
	return job, nil
}

// configure applies the command's defaults and then the flags to j, and returns the job to run.
func (f *importFlags) configure(j *conf.Job) (_ *conf.Job, err error) {
	var defaults []conf.Note
	switch f.command {
	case syncCommand:
		if defaults, err = setSyncDefaults(j); err != nil {
			return nil, err
		}
	case moveCommand:
		if err := setMoveDefaults(j); err != nil {
			return nil, err
		}
	case checkCommand:
		setCheckDefaults(j)
	}
	if f.notes, err = f.Apply(j); err != nil {
		return nil, err
	}
	f.RequireNames(j)
	if err := f.configureWatch(j); err != nil {
		return nil, err
	}
	if j.Delete.Mode != conf.DeleteApply {
		f.notes = append(f.notes, defaults...)
	}
	switch {
	case f.command == syncCommand:
		return j, checkSyncable(j)
	case f.command == moveCommand:
		return j, checkMoves(j)
	case f.command == migrateCommand:
		return j, f.migration.configure(j)
	case f.command == checkCommand && j.Type != fsm.TypeVerify:
		return nil, errNotVerify
	case f.repair && !canRepair(&j.Spec):
		return nil, errNoRepair
	case f.command == checkCommand:
		f.repairBase = *j
		return localrun.AsCheck(*j), nil
	}
	return j, nil
}

// warnings returns the warnings about j. With --repair, the keys for copying do have an effect.
func (f *importFlags) warnings(j *conf.Job) []conf.Note {
	return slices.DeleteFunc(j.Warnings(), func(n conf.Note) bool {
		return f.repair && (strings.HasPrefix(n.Key, "preserve.") || strings.HasPrefix(n.Key, "multipart."))
	})
}

// baseJob builds a job from the arguments alone. A single argument is a job file, unless the flags
// ask for a list job and the argument is a location.
func (f *importFlags) baseJob(args []string) (*conf.Job, error) {
	if len(args) == 1 && !f.browses && (!f.isList() || !job.IsLocation(args[0])) {
		if f.isFrontEnd() && job.IsLocation(args[0]) {
			return nil, errOnlyLocation
		}
		if strings.Contains(args[0], "://") {
			return nil, fmt.Errorf("%s is the only argument; give both SRC and DST to copy, or use --type list to list it", args[0])
		}
		return job.ReadJobFile(args[0])
	}
	job := conf.New("command line")
	job.Source.URL = args[0]
	if len(args) == 2 {
		job.Destination.URL, job.Renames = args[1], f.renames
	}
	return job, nil
}

var errOnlyLocation = errors.New("DST is missing")

// validate checks the flags that do not correspond to job keys.
func (f *importFlags) validate() error {
	if err := cli.CheckTransfers(f.changed); err != nil {
		return err
	}
	if f.concurrency < 1 || f.concurrency > job.MaxConcurrency {
		flag := "concurrency"
		if f.changed != nil && f.changed("transfers") {
			flag = "transfers"
		}
		return exitcode.UsageError(fmt.Errorf("flag --%s: %d is out of range; allowed: 1 to %d", flag, f.concurrency, job.MaxConcurrency))
	}
	memory, err := machine.ParseMemory(f.memory)
	if err != nil || memory < job.MinMemory {
		return exitcode.UsageError(fmt.Errorf("flag --memory: invalid size %q; the minimum is %d bytes", f.memory, job.MinMemory))
	}
	if err := f.checkPatience(); err != nil {
		return err
	}
	if f.every < 0 || f.dryRun && f.repeats() {
		return exitcode.UsageError(errors.New("flag --every must be a positive interval such as 1h, and --every, " +
			"--follow and --settle cannot be used with --dry-run"))
	}
	if f.settle && f.every != 0 {
		return exitcode.UsageError(errors.New("flag --settle cannot be used with --every, because it starts each pass immediately"))
	}
	f.memoryBytes = memory
	return nil
}

// checkPatience validates --patience.
func (f *importFlags) checkPatience() error {
	if f.outageTimeout < 0 {
		return exitcode.UsageError(fmt.Errorf("flag --patience: %s must not be negative", f.outageTimeout))
	}
	return nil
}

// resolveSince converts a relative --since, such as 24h, to an absolute time.
func (f *importFlags) resolveSince(now time.Time) (err error) {
	f.Since, f.relativeSince, err = cli.ParseSince(f.Since, now)
	return err
}

// ignoredKeyNotes returns notes about job keys that an import ignores, or that do less than the
// user may expect.
func ignoredKeyNotes(j *conf.Job, command string) (notes []conf.Note) {
	if j.Type == fsm.TypeList && j.Filter.KeysFrom != "" {
		notes = append(notes, conf.Note{Key: "filter.keys_from", Text: "a list job prints the keys in this list without checking that they exist at the source"})
	}
	if len(j.Notify.Mail) > 0 {
		notes = append(notes, conf.Note{Key: "notify.mail", Text: "ignored by " + command + ", because only cluster nodes send email"})
	}
	if !j.Placement.Equal(fsm.Placement{}) {
		notes = append(notes, conf.Note{Key: "placement", Text: "ignored by " + command + ", which always runs on this machine; " +
			"it applies to jobs submitted with ctl add"})
	}
	if at, err := store.Parse(j.Destination.URL); err == nil && at.Options.Get("links") == "follow" {
		notes = append(notes, conf.Note{Key: "destination.url", Text: "links=follow has no effect on the destination; set it on the source"})
	}
	return notes
}
