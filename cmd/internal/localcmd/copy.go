package localcmd

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The commands that run a job.
const (
	importCommand  = "import"
	copyCommand    = "copy"
	moveCommand    = "move"
	syncCommand    = "sync"
	checkCommand   = "check"
	migrateCommand = "migrate"
)

// NewCopy returns the `brigade copy` command.
func NewCopy(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "copy SRC DST | JOBFILE",
		Aliases: []string{"cp"},
		Short:   "Copy new and changed objects, and verify the copies",
		Long: `Copy every object under SRC to DST, verify the copies and print a report. Objects
that are already at DST are skipped. Nothing is deleted unless you ask for it
with --delete or in the job file.

SRC and DST are local paths, store URLs such as s3://bucket/prefix, or locations
of a remote such as NAME:bucket/prefix. The contents of SRC are copied into DST,
with or without trailing slashes. If SRC is a single object, it is copied into
DST under its own name; to give it another, use "brigade copyto".

To download a list of URLs, give urllist:FILE or urllist:URL as SRC. It may be
a list for wget or aria2c, or a CSV or TSV table. To copy only the names in a
file from SRC, use --files-from.

You can interrupt the command at any time and run it again to resume. It is the
same as "brigade import", whose help explains where credentials come from.

Exit codes:
  0    success
  1    the job could not start, or was paused
  2    usage error
  3    some objects failed
  130  interrupted`,
		Example: `  brigade copy ./photos s3://archive/photos
  brigade copy s3://photos/2019 /mnt/photos --include '*.jpg' --dry-run
  brigade cp report.pdf s3://archive/reports/
  brigade copy urllist:urls.txt ./images
  brigade copy job.yaml`,
	}
	(&app{env}).runsJob(cmd, &importFlags{command: copyCommand})
	cmd.Flag("type").Hidden = true
	acceptRecursive(cmd)
	return cmd
}

// NewCopyTo returns the `brigade copyto` command.
func NewCopyTo(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "copyto SRC DST",
		Short: "Copy one object under a new name, and verify the copy",
		Long: `Copy the object SRC to the name DST, and verify the copy. An existing object is
skipped if it is up to date, and replaced otherwise. Locations and exit codes
are those of "brigade copy".`,
		Example: `  brigade copyto dump.sql.gz s3://archive/db/2026-01-31.sql.gz
  brigade copyto s3://archive/db/2026-01-31.sql.gz restore.sql.gz`,
	}
	(&app{env}).runsRename(cmd, &importFlags{command: copyCommand})
	return cmd
}

// runsRename is like runsJob, for a command whose arguments are two objects.
func (a *app) runsRename(cmd *cobra.Command, f *importFlags, omit ...string) {
	f.renames = true
	patterns := slices.DeleteFunc(slices.Clone(selectionFlags), func(name string) bool { return name == "patterns" })
	a.runsJob(cmd, f, slices.Concat(omit, patterns, strings.Fields(
		"type id all-buckets versions delete max-delete delete-excluded prune-dirs trash links empty-dirs one-file-system "+
			"watch follow every settle stop-after"))...)
	cmd.Args = term.ArgCount(2, 2)
	cmd.Flag("copy-links").Hidden = true // A source that is a link is always followed.
	cmd.Flag("create-bucket").Usage = "create the destination bucket if it is missing"
	cmd.Flag("patterns").Hidden = true // Scripts pass it to every command.
}

// runsJob makes cmd a front end to import, with all flags of import except the omitted ones.
func (a *app) runsJob(cmd *cobra.Command, f *importFlags, omit ...string) {
	f.registerSome(a.Env, cmd, func(name string) bool { return !slices.Contains(omit, name) })
	cmd.Flag("verify").Usage = "verification `MODE`: none, size or checksum (default)"
	if slices.Contains([]string{copyCommand, moveCommand, syncCommand}, f.command) {
		cmd.Flags().BoolVar(&f.needsTransfer, "error-on-no-transfer", false, "exit with 9 instead of 0 if no object was copied")
	}
	cmd.Args = term.ArgCount(1, 2)
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return a.execute(cmd, f, args) }
}

// registerSome adds those flags of import to cmd whose names are accepted by keep.
func (f *importFlags) registerSome(env *cli.Env, cmd *cobra.Command, keep func(name string) bool) {
	all := &cobra.Command{}
	f.register(all)
	f.Attach(cmd)
	f.ReadEnvironment(func(name string) string { return env.Getenv(name) })
	all.Flags().VisitAll(func(flag *pflag.Flag) {
		if flag.Shorthand == "l" && cmd.Name() == "ls" {
			flag.Shorthand = "" // ls has its own -l
		}
		if keep(flag.Name) {
			cmd.Flags().AddFlag(flag)
		}
	})
	f.changed = cmd.Flags().Changed
}

// acceptRecursive adds a hidden flag without effect, which users of cp and aws-cli type from habit.
func acceptRecursive(cmd *cobra.Command) {
	cmd.Flags().BoolP("recursive", "r", false, "has no effect, because directories are always included")
	cmd.Flag("recursive").Hidden = true
}

// acceptOutputFlags adds hidden flags without effect to a command that prints only its result, so that
// a script can pass the same flags to every command.
func acceptOutputFlags(cmd *cobra.Command) {
	for name, short := range map[string]string{"quiet": "q", "progress": "P"} {
		if cmd.Flag(name) != nil {
			continue
		}
		cmd.Flags().BoolP(name, short, false, "has no effect, because the command prints only its result")
		cmd.Flag(name).Hidden = true
	}
}

// isFrontEnd reports whether the command is copy, move, sync, check or migrate.
func (f *importFlags) isFrontEnd() bool {
	return slices.Contains([]string{copyCommand, moveCommand, syncCommand, checkCommand, migrateCommand}, f.command)
}

// explainArgs adds advice to the error for a single argument that is not a valid job file.
func (f *importFlags) explainArgs(args []string, err error) error {
	ext := path.Ext(args[0])
	switch {
	case errors.Is(err, errOnlyLocation):
		return fmt.Errorf("%w; use %s, or brigade ls to list a location", err, cmdline.New(f.command, "SRC", "DST"))
	case !f.isFrontEnd() || slices.Contains([]string{".yaml", ".yml", ".json", ".cfg"}, ext):
		return err
	}
	return fmt.Errorf("%w; a single argument is read as a job file, so use %s for anything else", err, cmdline.New(f.command, "SRC", "DST"))
}

// renameNotes warns if DST looks like a new name for the source object, as it would be for cp.
func (f *importFlags) renameNotes(env *job.Env, j *conf.Job, args []string) []conf.Note {
	if !f.isFrontEnd() || f.renames || len(args) != 2 || j.Type != fsm.TypeCopy || f.quiet && f.tool != "" {
		return nil
	}
	if strings.HasPrefix(args[0], store.ListScheme+":") {
		return nil
	}
	src, _, _ := strings.Cut(args[0], "?")
	dst, _, _ := strings.Cut(args[1], "?")
	if ext := path.Ext(src); len(ext) < 2 || ext != path.Ext(dst) || strings.Count(dst, "/") == 2 && strings.Contains(dst, "://") {
		return nil
	}
	for _, arg := range args {
		if info, err := os.Stat(arg); err == nil && info.IsDir() {
			return nil
		}
	}
	if env.WritesOneObject(j) {
		return nil
	}
	command := "brigade copyto"
	if j.Move.Enabled {
		command = "brigade moveto"
	}
	return []conf.Note{{Text: fmt.Sprintf("DST is always a directory, so a single object is copied to %s/%s; "+
		"end DST with a slash if that is what you want, or use %s", path.Base(dst), path.Base(src), command)}}
}
