package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
)

// keepFlags holds the flags that determine what happens to existing objects at the destination. The
// zero value changes nothing.
type keepFlags struct {
	flags *pflag.FlagSet
	modes *modeFlag

	repeated map[string]*repeatedFlag // the flags that keep only their last value, by name
}

// modeFlag is the value of --delete. It records every occurrence of the flag, so that conflicts can
// be detected.
type modeFlag []string

func (m *modeFlag) Set(mode string) error {
	*m = append(*m, mode)
	return nil
}

func (m *modeFlag) String() string { return strings.Join(*m, ",") }
func (m *modeFlag) Type() string   { return "string" }

// register adds the flags to cmd. The command's filter flags must be registered first.
func (k *keepFlags) register(cmd *cobra.Command) {
	k.flags, k.modes = cmd.Flags(), new(modeFlag)
	k.flags.Var(k.modes, "delete", "delete objects in DST that are not in SRC (by default at most 1000 objects and "+
		"1%); --delete=plan copies but only lists the deletions")
	k.flags.Lookup("delete").NoOptDefVal = conf.DeleteApply
	k.flags.Bool("delete-excluded", false, "with --delete, also delete the objects in DST that the filters exclude")
	k.flags.Bool("prune-dirs", false, "with --delete, remove the directories in DST that deleting has emptied")
	k.flags.String("trash", "", "with --delete, move objects to `DIR` under DST instead of deleting them")
	k.flags.Bool("update", false, "skip objects that are newer in DST")
	k.flags.String("backup-dir", "", "save overwritten and deleted objects in `DIR` under DST")
	k.repeated = map[string]*repeatedFlag{}
	for _, name := range []string{"since", "min-size", "max-size", "min-age", "max-age", "update", "delete-excluded", "prune-dirs"} {
		if f := k.flags.Lookup(name); f != nil {
			k.repeated[name] = &repeatedFlag{Value: f.Value}
			f.Value = k.repeated[name]
		}
	}
	term.CompleteFlag(cmd, "delete", term.OneOf(conf.Words("delete.mode")...))
	term.CompleteFlag(cmd, "trash", cobra.NoFileCompletions)
	term.CompleteFlag(cmd, "backup-dir", cobra.NoFileCompletions)
}

// apply sets the job keys for the flags that were given. The assignments in set must already have
// been applied to j. If the command line gives conflicting values for delete.mode or update, apply
// uses the safest one and returns a warning; see resolveLimits for limits and filters. An empty
// value is an error, so that an unset variable in a script cannot disable the trash.
func (k *keepFlags) apply(j *conf.Job, set []string) (warnings []conf.Note, err error) {
	if k.flags == nil {
		return k.resolveLimits(j, set)
	}
	for _, f := range []struct{ name, key string }{{"trash", "delete.trash"}, {"backup-dir", "backup_dir"}} {
		if !k.flags.Changed(f.name) {
			continue
		}
		if err := j.SetFlag(f.name, f.key, k.flags.Lookup(f.name).Value.String()); err != nil {
			return nil, err
		}
	}
	updates := k.repeated["update"].values
	fileMode := ""
	if j.Written("delete.mode") && len(assignmentsOf("delete.mode", set)) == 0 {
		fileMode = deleteMode(j)
	}
	for _, o := range []safetyOption{
		{"delete", "delete.mode", *k.modes, []string{conf.DeleteOff, conf.DeletePlan, conf.DeleteApply}, deleteMode},
		{"update", "update", updates, []string{"true", "false"}, func(j *conf.Job) string { return fmt.Sprint(j.Update) }},
		{"delete-excluded", "delete.excluded", k.repeated["delete-excluded"].values, []string{"false", "true"},
			func(j *conf.Job) string { return fmt.Sprint(j.Delete.Excluded) }},
		pruneOption(j, k.repeated["prune-dirs"].values),
	} {
		conflict, err := o.apply(j, set)
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, conflict...)
	}
	conflicts, err := k.resolveLimits(j, set)
	if err != nil {
		return nil, err
	}
	warnings = append(warnings, conflicts...)
	mode := deleteMode(j)
	if mode == conf.DeleteApply && fileMode != "" && fileMode != mode {
		text := fmt.Sprintf("--delete overrides %s in the job file, so objects will be deleted", fileMode)
		warnings = append(warnings, conf.Note{Key: "delete.mode", Text: text})
	}
	if k.flags.Changed("trash") && j.Written("delete.mode") && mode != conf.DeleteApply {
		text := fmt.Sprintf("nothing will be moved to the trash, because delete.mode is %s", mode)
		warnings = append(warnings, conf.Note{Key: "delete.trash", Text: text})
	}
	return warnings, nil
}

// deleteMode returns a job's delete.mode as it is written in a job file.
func deleteMode(j *conf.Job) string {
	if j.Delete.Mode == "" {
		return conf.DeleteOff
	}
	return j.Delete.Mode
}

// safetyOption is a job key whose values differ in how much data they put at risk.
type safetyOption struct {
	flag, key string
	given     []string               // the values given for the dedicated flag
	order     []string               // all valid values, safest first
	read      func(*conf.Job) string // returns the job's current value, which is one of those in order
}

// apply sets the key to the safest of the values on the command line. It returns a warning if they
// conflict.
func (o safetyOption) apply(j *conf.Job, set []string) ([]conf.Note, error) {
	var values []string
	for _, assignment := range assignmentsOf(o.key, set) {
		if err := j.Assign(assignment); err != nil {
			return nil, err
		}
		values = append(values, o.read(j))
	}
	for _, text := range o.given {
		if err := j.SetFlag(o.flag, o.key, text); err != nil {
			return nil, err
		}
		values = append(values, o.read(j))
	}
	values = slices.DeleteFunc(slices.Clone(o.order), func(v string) bool { return !slices.Contains(values, v) })
	if len(values) < 2 {
		return nil, nil
	}
	text := fmt.Sprintf("the command line gives %s; using %s, which is safer", strings.Join(values, " and "), values[0])
	return []conf.Note{{Key: o.key, Text: text}}, j.SetFlag(o.flag, o.key, values[0])
}

// assignmentsOf returns the assignments in set that assign to key.
func assignmentsOf(key string, set []string) []string {
	return slices.DeleteFunc(slices.Clone(set), func(a string) bool { return !strings.HasPrefix(a, key+"=") })
}
