package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/conf"
)

// watchFlag holds --watch. The zero value changes nothing.
type watchFlag struct{ flag *pflag.Flag }

func (w *watchFlag) register(cmd *cobra.Command) {
	cmd.Flags().Bool("watch", false, "after the first pass, keep copying changes as they happen")
	w.flag = cmd.Flags().Lookup("watch")
}

func (w *watchFlag) apply(j *conf.Job) error {
	if w.flag == nil || !w.flag.Changed {
		return nil
	}
	return j.SetFlag("watch", "watch", w.flag.Value.String())
}
