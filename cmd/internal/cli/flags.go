package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// JobFlags holds the flags that set job keys in `brigade import` and `ctl add`. Each command
// registers only the flags that it supports. An empty value means that the flag was not given.
type JobFlags struct {
	ID, Type, Since, MinSize, Compare, Verify, Bandwidth, Retries, Every string

	Set     []string // the KEY=VALUE arguments of --set
	filters filterFlags
	rclone  rcloneFlags
	keep    keepFlags
	stops   stopFlags
	buckets bucketFlags
	watch   watchFlag
	copies  copyFlags
	move    moveFlags

	maxDelete []string // the values of --max-delete that ExpandMaxDelete has yet to add to Set
}

// Register adds the flags that are identical in all commands that describe a job.
func (f *JobFlags) Register(cmd *cobra.Command) {
	cmd.Flags().Var(term.NonEmpty(&f.Type), "type", "job `TYPE`: copy, verify or list (default copy)")
	term.CompleteFlag(cmd, "type", term.OneOf(conf.Words("type")...))
	f.registerFilters(cmd)
	f.rclone.register(cmd)
	f.keep.register(cmd)
	f.registerMaxDelete(cmd)
	f.stops.register(cmd)
	f.buckets.register(cmd)
	f.watch.register(cmd)
	f.copies.register(cmd)
	f.RegisterSet(cmd)
}

// RegisterSet adds only the --set flag.
func (f *JobFlags) RegisterSet(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.Set, "set", nil, "set a job key, as `KEY=VALUE` (can be repeated)")
	term.CompleteFlag(cmd, "set", CompleteJobKeys)
}

// Apply applies the flags to j and returns any warnings. --set overrides the job file, and a
// dedicated flag such as --compare overrides --set.
func (f *JobFlags) Apply(j *conf.Job) ([]conf.Note, error) {
	if err := cmp.Or(f.checkSpellings(), f.ExpandMaxDelete()); err != nil {
		return nil, err
	}
	if f.Type != "" && f.Type != fsm.TypeCopy {
		j.Watch, j.Move = fsm.WatchSpec{}, fsm.MoveSpec{} // The file of such a job can be used to verify or list it.
	}
	notes, err := f.filters.apply(j, f.Set)
	if err != nil {
		return nil, err
	}
	for _, s := range []struct{ flag, key, value string }{
		{"id", "id", f.ID}, {"type", "type", f.Type}, {"since", "filter.since", f.Since},
		{"min-size", "filter.min_size", f.MinSize}, {"compare", "compare", f.Compare}, {"verify", "verify", f.Verify},
		{"bandwidth", "limits.bandwidth", f.Bandwidth}, {"retries", "retries", f.Retries}, {"every", "schedule.every", f.Every},
		{"max-size", "filter.max_size", f.filters.maxSize.text}, {"bwlimit", "limits.bandwidth", f.rclone.bwlimit.text},
		{"min-age", "filter.min_age", f.filters.minAge.text}, {"max-age", "filter.max_age", f.filters.maxAge.text},
	} {
		if s.value == "" {
			continue
		}
		if err := j.SetFlag(s.flag, s.key, s.value); err != nil {
			return nil, err
		}
	}
	err = cmp.Or(f.applyChecksum(j), f.rclone.applyOptions(j), f.stops.apply(j), f.buckets.apply(j), f.watch.apply(j), f.copies.apply(j), f.move.apply(j))
	if err != nil {
		return nil, err
	}
	warnings, err := f.keep.apply(j, f.Set)
	return slices.Concat(notes, f.unitWarnings(), warnings), err
}

// stopFlags holds --window and --stop-after.
type stopFlags struct{ window, after []string }

// register adds the flags to cmd.
func (f *stopFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.window, "window", nil, "run only during these `TIMES`, such as \"Mon-Fri 22:00-06:00; Sat,Sun Asia/Shanghai\"")
	cmd.Flags().StringArrayVar(&f.after, "stop-after", nil, "pause on reaching `LIMIT`: bytes=500GB, objects=1000 or duration=8h (can be repeated)")
	term.CompleteFlag(cmd, "window", cobra.NoFileCompletions)
	term.CompleteFlag(cmd, "stop-after", func(_ *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return term.FilterPrefix(word, []string{"bytes=", "objects=", "duration="}), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	})
}

// apply applies the flags to j.
func (f *stopFlags) apply(j *conf.Job) error {
	if len(f.window) > 1 {
		return fmt.Errorf("flag --window is given %d times; give it once, and separate the rules with semicolons", len(f.window))
	}
	for _, times := range f.window {
		if err := j.SetFlag("window", "window", times); err != nil {
			return err
		}
	}
	for _, bound := range f.after {
		key, value, ok := strings.Cut(bound, "=")
		if !ok { // a bare value such as 10m is ambiguous
			return fmt.Errorf("flag --stop-after: %.100q does not specify the kind of limit; allowed: bytes=500GB, "+
				"objects=1000, duration=8h", bound)
		}
		if err := j.SetFlag("stop-after", "stop_after."+key, value); err != nil {
			return err
		}
	}
	return nil
}

// CompleteJobKeys provides shell completion for --set. It completes job keys, and the values of
// keys that accept a fixed set of values.
func CompleteJobKeys(_ *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if key, _, ok := strings.Cut(word, "="); ok {
		var words []cobra.Completion
		for _, value := range conf.Words(key) {
			words = append(words, key+"="+value)
		}
		return term.FilterPrefix(word, words), cobra.ShellCompDirectiveNoFileComp
	}
	var words []cobra.Completion
	for _, key := range conf.Keys() {
		words = append(words, key+"=")
	}
	return term.FilterPrefix(word, words), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// ParseSince parses the value of --since, which is either an absolute time or an age relative to
// now. It returns the absolute time as text. The result back is true if the value was an age.
func ParseSince(text string, now time.Time) (at string, back bool, err error) {
	if at, back = RelativeTime(text, now); back || text == "" {
		return at, back, nil
	}
	if _, err = conf.ParseTime(at); err != nil {
		return "", false, exitcode.UsageError(fmt.Errorf("flag --since: %w; allowed: an age such as 90m, 24h, 7d or 2w, "+
			"a time such as 2024-01-31T12:00:00Z, or a date such as 2024-01-31 (UTC)", err))
	}
	return at, false, nil
}

// RelativeTime converts an age such as 90m, 24h, 7d or 2w to the RFC 3339 time that long before
// now. ok is false if text is not an age.
func RelativeTime(text string, now time.Time) (at string, ok bool) {
	text = strings.TrimSpace(text)
	back, err := time.ParseDuration(text)
	for unit, long := range map[string]time.Duration{"d": 24 * time.Hour, "w": 7 * 24 * time.Hour} {
		if n, found := strings.CutSuffix(text, unit); found {
			var count uint64
			count, err = strconv.ParseUint(n, 10, 13)
			back = time.Duration(count) * long
		}
	}
	if err != nil || back <= 0 {
		return text, false
	}
	return now.Add(-back).UTC().Format(time.RFC3339), true
}
