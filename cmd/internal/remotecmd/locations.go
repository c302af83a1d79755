package remotecmd

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
)

// CompleteLocations makes the subcommands of root that take a location complete NAME: for remotes.
func CompleteLocations(env *cli.Env, root *cobra.Command) {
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
	for _, cmd := range root.Commands() {
		if cmd.ValidArgsFunction == nil && (strings.Contains(cmd.Use, "SRC") || strings.Contains(cmd.Use, "LOCATION")) {
			cmd.ValidArgsFunction = complete
		}
	}
}
