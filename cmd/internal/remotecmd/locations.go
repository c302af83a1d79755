package remotecmd

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
)

// CompleteLocations makes cmd complete NAME: for remotes, if it takes a location.
func CompleteLocations(env *cli.Env, cmd *cobra.Command) {
	complete := func(_ *cobra.Command, _ []string, word string) (offered []cobra.Completion, _ cobra.ShellCompDirective) {
		names, _ := env.UserRemotes().Names() // completion has no way to report an error
		for _, name := range names {
			if strings.HasPrefix(name, word) {
				offered = append(offered, name+":")
			}
		}
		// Shells complete files only if nothing is offered, and files take precedence.
		if files, _ := filepath.Glob(word + "*"); len(files) > 0 || len(offered) == 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return offered, cobra.ShellCompDirectiveNoSpace
	}
	takesLocation := strings.Contains(cmd.Use, "SRC") || strings.Contains(cmd.Use, "LOCATION")
	if cmd.ValidArgsFunction == nil && takesLocation {
		cmd.ValidArgsFunction = complete
	}
}
