package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
)

// bucketFlags holds the flags that select buckets and versions. The zero value changes nothing.
type bucketFlags struct{ flags *pflag.FlagSet }

// register adds the flags to cmd.
func (b *bucketFlags) register(cmd *cobra.Command) {
	b.flags = cmd.Flags()
	b.flags.Bool("all-buckets", false, "process every bucket of SRC; each side is a server, or a folder with one subfolder per bucket")
	b.flags.Bool("create-bucket", false, "create the destination bucket if it is missing (the default with --all-buckets)")
	b.flags.String("versions", "", "`WHICH` versions of each object to process: current (default) or all")
	b.flags.String("at", "", "read a versioned bucket as it was at `TIME`, such as 2026-01-31T12:00:00Z")
	term.CompleteFlag(cmd, "versions", term.OneOf(conf.Words("versions")...))
	term.CompleteFlag(cmd, "at", cobra.NoFileCompletions)
}

// apply sets the job keys for the flags that were given.
func (b *bucketFlags) apply(j *conf.Job) error {
	if b.flags == nil {
		return nil
	}
	for _, f := range []struct{ name, key string }{
		{"all-buckets", "buckets.all"}, {"create-bucket", "buckets.create"}, {"versions", "versions"}, {"at", "at"},
	} {
		if !b.flags.Changed(f.name) {
			continue
		}
		if err := j.SetFlag(f.name, f.key, b.flags.Lookup(f.name).Value.String()); err != nil {
			return err
		}
	}
	return nil
}
