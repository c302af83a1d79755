package job

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
)

// KeepFlags are the flags that say what becomes of objects that stand at the destination. The zero value says nothing.
type KeepFlags struct{ flags *pflag.FlagSet }

// Register gives a command the flags.
func (k *KeepFlags) Register(cmd *cobra.Command) {
	k.flags = cmd.Flags()
	k.flags.String("delete", "", "delete at DST what SRC has no more, 1000 objects or 1% at most; =plan copies, and lists what would go")
	k.flags.Lookup("delete").NoOptDefVal = conf.DeleteApply
	k.flags.String("trash", "", "with --delete: move objects to this `FOLDER` below DST instead")
	k.flags.Bool("update", false, "keep objects that are newer at DST")
	k.flags.String("backup-dir", "", "save what is overwritten or deleted in this `FOLDER` below DST")
	term.CompleteFlag(cmd, "delete", term.OneOf(conf.Words("delete.mode")...))
	term.CompleteFlag(cmd, "trash", cobra.NoFileCompletions)
	term.CompleteFlag(cmd, "backup-dir", cobra.NoFileCompletions)
}

// Apply sets the keys whose flags were given. An empty value is an error: a script's unset variable must not turn the trash off.
func (k *KeepFlags) Apply(j *conf.Job) error {
	for _, f := range []struct{ name, key string }{{"delete", "delete.mode"}, {"trash", "delete.trash"}, {"update", "update"}, {"backup-dir", "backup_dir"}} {
		if k.flags == nil || !k.flags.Changed(f.name) {
			continue
		}
		if err := j.SetFlag(f.name, f.key, k.flags.Lookup(f.name).Value.String()); err != nil {
			return err
		}
	}
	return nil
}
