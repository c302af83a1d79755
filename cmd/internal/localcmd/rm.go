package localcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// NewCat returns the `brigade cat` command.
func NewCat(env *cli.Env) *cobra.Command {
	b := &browser{app: &app{env}}
	cmd := &cobra.Command{
		Use:   "cat OBJECT",
		Short: "Write one object to standard output",
		Long: `Write the content of one object to standard output. After the last byte, cat
fails if the content does not match the object's size or MD5.

After an outage, cat resumes where it stopped, unless the object has changed.

Exit codes:
  0    success
  1    the object could not be read, or the output is incomplete or corrupt
  2    usage error
  130  interrupted`,
		Example: `  brigade cat s3://archive/notes.txt
  brigade cat nas:backup/db.sql.gz | gunzip`,
	}
	flags := slices.Concat(strings.Fields("at set src-sse-c-key patterns patience quiet"), logFlags)
	b.register(cmd, flags, func(ctx context.Context, j *conf.Job) error {
		if b.flags.json {
			return exitcode.BadFlag("json", "does not apply to cat, which prints the content as it is")
		}
		if err := b.flags.checkPatience(); err != nil {
			return err
		}
		return b.open(ctx, j, nil, func(_ string, at *browse.Location) error {
			err := at.WriteTo(ctx, b.out, b.flags.outageTimeout)
			if errors.Is(err, browse.ErrNotObject) {
				return fmt.Errorf("%w; to list a directory, use brigade ls", err)
			}
			return err
		})
	})
	cmd.Flag("patterns").Hidden = true // Scripts pass it to every command.
	return cmd
}

// remover implements `brigade rm`.
type remover struct {
	browser
	recursive bool
	purges    bool      // the user typed purge
	limits    *conf.Job // holds only the deletion limits, which a list job cannot have
}

// removalResult is the JSON output of `brigade rm`.
type removalResult struct {
	DryRun   bool  `json:"dry_run,omitempty"`
	Selected int64 `json:"selected"`
	Deleted  int64 `json:"deleted"`
	Failed   int64 `json:"failed"`
	Bytes    int64 `json:"bytes"` // the size of the deleted objects
	// KeptByPatterns is the number of objects that another tool's reading of the patterns keeps.
	KeptByPatterns int64 `json:"kept_by_patterns,omitempty"`
}

// NewRemove returns the `brigade rm` command.
func NewRemove(env *cli.Env) *cobra.Command {
	r := &remover{browser: browser{app: &app{env}}}
	cmd := &cobra.Command{
		Use:   "rm LOCATION",
		Short: "Delete one object, or the objects in a directory that filters select",
		Long: `Delete one object. With -r or a filter, delete the objects under LOCATION that
"brigade ls" would list. Directories, buckets and old versions stay, and so does
an object that changes in the meantime.

On a terminal, rm shows the objects and asks for confirmation. --yes skips the
question. Without a confirmation, nothing is deleted if there are more objects
than delete.max (1000) or delete.max_share (1% of LOCATION). To raise these
limits, use --max-delete.

With --patterns rclone, aws or mc, and no limit of your own, these limits are
lifted: only deleting over 1000 objects and over 50% needs confirmation.

Exit codes:
  0    success, even if you declined
  1    the location could not be listed, or is not an object
  2    usage error
  3    some objects remain, or a safety check prevented the deletions
  130  interrupted`,
		Example: `  brigade rm s3://archive/notes.txt
  brigade rm s3://archive/logs --min-age 90d --dry-run
  brigade rm -r s3://archive/tmp --yes --max-delete unlimited`,
	}
	r.register(cmd, slices.Concat(selectionFlags, logFlags, []string{"set", "max-delete", "verbose", "dry-run", "yes", "quiet", "src-sse-c-key"}), r.run)
	cmd.PreRunE = func(*cobra.Command, []string) error { return cmp.Or(r.checkRepeats(), r.takeLimits()) }
	cmd.Flags().BoolVarP(&r.recursive, "recursive", "r", false, "delete all objects under LOCATION")
	cmd.Flags().BoolVar(&r.purges, "purge", false, "lift the default delete.max_share, as purge does")
	cmd.Flag("purge").Hidden = true
	cmd.Flag("dry-run").Usage = "show what would be deleted, without deleting anything"
	cmd.Flag("verbose").Usage = "print a line for each object that is deleted"
	return cmd
}

// checkRepeats rejects a filter that is given twice, because the last value might select more objects.
func (r *remover) checkRepeats() error {
	for _, name := range []string{"since", "min-age", "max-age", "min-size", "max-size"} {
		given := slices.DeleteFunc(slices.Clone(r.Args), func(arg string) bool { return !strings.HasPrefix(arg, "--"+name) })
		if len(given) > 1 {
			return exitcode.BadFlag(name, "is given %d times; give it once", len(given))
		}
	}
	return nil
}

// takeLimits moves the deletion limits from --set to r.limits. It rejects the keys that rm would ignore,
// such as delete.trash.
func (r *remover) takeLimits() error {
	if err := r.flags.ExpandMaxDelete(); err != nil {
		return exitcode.UsageError(err)
	}
	r.limits = conf.New("command line")
	var rest []string
	for _, assignment := range r.flags.Set {
		key, _, _ := strings.Cut(assignment, "=")
		switch group, _, _ := strings.Cut(key, "."); {
		case group == "filter" || group == "source":
			rest = append(rest, assignment)
		case key != "delete.max" && key != "delete.max_share":
			return exitcode.BadFlag("set", "%.100s does not apply to rm; allowed: delete.max, delete.max_share, filter.* and source.*", key)
		case r.limits.Written(key):
			return exitcode.BadFlag("set", "%s is given twice; give it once", key)
		default:
			if err := r.limits.Assign(assignment); err != nil {
				return exitcode.UsageError(err)
			}
		}
	}
	r.flags.Set = rest
	return nil
}

func (r *remover) run(ctx context.Context, j *conf.Job) error {
	if r.flags.tool != "" {
		liftLimits(r.limits)
		r.noteLiftedLimits(&r.flags, r.limits)
	}
	unreadable, missing, opened := 0, 0, false
	err := r.open(ctx, j, nil, func(_ string, at *browse.Location) error {
		opened = true
		filtered := slices.ContainsFunc(selectionFlags, func(name string) bool {
			return name != "patterns" && name != "ignore-case" && r.flags.changed(name)
		})
		if !at.IsObject() && !r.recursive && !filtered {
			if r.flags.tool == conf.DialectAWS && isAbsent(ctx, at) { // Scripts rely on its success.
				return r.printResult(removalResult{DryRun: r.flags.dryRun}, "no object has this name, so nothing was deleted")
			}
			return fmt.Errorf("%w; to delete the objects in a directory, add -r or a filter", browse.ErrNotObject)
		}
		warn := at.Unreadable
		at.Unreadable = func(key string, err error) {
			if store.ClassOf(err) == store.NotFound { // A key in --files-from may have been deleted already.
				missing++
				return
			}
			unreadable++
			warn(key, err)
		}
		plan, err := at.PlanRemoval(ctx)
		if err != nil {
			return err
		}
		if missing > 0 && len(plan.Objects) == 0 && !r.flags.quiet {
			r.Warnf("no name in the list was found; unless they have been deleted already, write them relative to the location")
		}
		if plan.Ambiguous > 0 {
			r.Warnf("%s", cli.AmbiguousHint(plan.Ambiguous))
		}
		if warn := conf.TopLevelWarner(j.PatternSpec(), false, func(text string) { r.Warnf("%s", text) }); warn != nil {
			for i := range plan.Objects {
				warn(plan.Objects[i].Key)
			}
		}
		if unreadable > 0 {
			return &exitcode.Error{Code: exitcode.Failed, Err: errors.New("nothing was deleted, because some entries could not be read")}
		}
		return r.remove(ctx, j, at, plan)
	})
	if err != nil && !opened && !strings.ContainsAny(j.Source.URL, `/\:.`) { // osstransfer's rm takes a job
		return fmt.Errorf("%w; to remove a job, use brigade ctl rm JOB", err)
	}
	return err
}

// isAbsent reports whether a location in a bucket is known to have no objects.
func isAbsent(ctx context.Context, at *browse.Location) bool {
	return at.Place().Bucket != "" && at.Objects(ctx, func(*store.Object) error { return errFound }) == nil
}

// remove carries out or previews a removal, if the limits or the user allow it.
func (r *remover) remove(ctx context.Context, j *conf.Job, at *browse.Location, plan *browse.Removal) error {
	f, result := &r.flags, removalResult{DryRun: r.flags.dryRun, Selected: int64(len(plan.Objects))}
	result.KeptByPatterns = plan.Ambiguous
	limit := ""
	if !at.IsObject() {
		limit = r.exceededLimit(ctx, j, at, plan)
	}
	asks := !f.yes && r.Terminals.Err && result.Selected > 0 && (limit == "" || r.mayExceedLimits(r.limits))
	switch {
	case f.dryRun:
		for i := range plan.Objects {
			r.printKey("would delete", &plan.Objects[i])
		}
		if limit != "" {
			r.Warnf("a real run would stop, unless it is confirmed on a terminal: %s", limit)
		}
		return r.printResult(result, "%s (%s) would be deleted", display.Plural(result.Selected, "object", "objects"), display.Bytes(plan.Bytes))
	case asks:
		d := &localrun.Deletions{Objects: result.Selected, Exceeds: limit, Each: func(visit func(string, int64) error) (err error) {
			for i := 0; i < len(plan.Objects) && err == nil; i++ {
				err = visit(plan.Objects[i].Key, plan.Objects[i].Size)
			}
			return err
		}}
		yes, err := r.askToDelete(ctx, d, "", "")
		if err != nil {
			return err
		}
		if !yes {
			return r.printResult(result, "")
		}
	case limit != "":
		_, _ = fmt.Fprintf(r.Err, "if these objects should be deleted, run %s\n",
			r.CommandWith("--max-delete", fmt.Sprint(migration.LastingDeleteMax(result.Selected))))
		return cmp.Or[error](r.printResult(result, ""), &exitcode.Error{Code: exitcode.Failed, Err: fmt.Errorf("nothing was deleted: %s", limit)})
	}
	err := at.Remove(ctx, plan, func(o *browse.Selected, err error) {
		if err != nil {
			result.Failed++
			r.Warnf("cannot delete %s: %s", store.RedactKey(o.Key), store.RedactURLs(err.Error()))
			return
		}
		result.Deleted, result.Bytes = result.Deleted+1, result.Bytes+max(o.Size, 0)
		if f.diagnosis.verbose > 0 {
			r.printKey("deleted", o)
		}
	})
	if err == nil && result.Failed > 0 {
		err = exitcode.Reported(exitcode.Failed)
	}
	return cmp.Or(err, r.printResult(result, "deleted %s (%s)", display.Plural(result.Deleted, "object", "objects"), display.Bytes(result.Bytes)))
}

// exceededLimit describes the limit that a removal exceeds, or returns "".
func (r *remover) exceededLimit(ctx context.Context, j *conf.Job, at *browse.Location, plan *browse.Removal) string {
	n, limits := int64(len(plan.Objects)), r.limits.Delete
	percent, _ := conf.ParseShare(limits.MaxShare) // The value was checked when it was assigned.
	switch {
	case n > limits.Max:
		return fmt.Sprintf("%d objects are selected, more than delete.max: %d", n, limits.Max)
	case j.Filter.KeysFrom != "": // A key list names each object, so it has no share.
		return ""
	case n <= limits.Allowance, float64(n)*100 <= percent*float64(plan.Held):
		return ""
	}
	limit := fmt.Sprintf("%d of %d objects are selected, more than delete.max_share: %g%%", n, plan.Held, percent)
	switch {
	case !r.purges, !r.hasDefaultShare():
		return limit
	case at.MayBeRoot(ctx), at.MayCrossMount(plan): // An empty shell variable leads there.
		return limit + ", which purge keeps for a bucket's root or a mount point"
	}
	return "" // purge selects its whole folder, so it could never meet the default.
}

// hasDefaultShare reports whether neither the user nor a dialect has chosen delete.max_share.
func (r *remover) hasDefaultShare() bool {
	return !r.limits.Written("delete.max_share") && r.limits.Delete.MaxShare == conf.New("").Delete.MaxShare
}

// printKey prints a line about one object, on standard error if standard output is reserved for JSON.
func (r *remover) printKey(verb string, o *browse.Selected) {
	out := r.out
	if r.flags.json {
		out = bufio.NewWriter(r.Err)
		defer func() { _ = out.Flush() }() // like any other note
	}
	_, _ = fmt.Fprintf(out, "%s %s\n", verb, display.Printable(o.Key)) // stream returns write errors
}

// printResult prints the result as JSON or, unless format is "", as a line of text.
func (r *remover) printResult(result removalResult, format string, args ...any) (err error) {
	switch {
	case r.flags.json:
		err = display.NewJSONEncoder(r.out).Encode(result)
	case format != "" && (!r.flags.quiet || r.flags.dryRun):
		_, err = fmt.Fprintf(r.out, format+"\n", args...)
	}
	return err
}
