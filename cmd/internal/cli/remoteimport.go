package cli

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

// RemoteImport holds the flags that name another tool's configuration file.
type RemoteImport struct {
	files map[foreign.Tool]*string
}

// Register adds the flags to cmd.
func (f *RemoteImport) Register(cmd *cobra.Command) {
	f.files = map[foreign.Tool]*string{}
	for tool, usage := range map[foreign.Tool]string{
		foreign.Rclone:  "read rclone's `FILE`, usually ~/.config/rclone/rclone.conf",
		foreign.MC:      "read mc's `FILE`, usually ~/.mc/config.json",
		foreign.Ossutil: "read ossutil's `FILE`, usually ~/.ossutilconfig",
		foreign.Coscli:  "read coscli's `FILE`, usually ~/.cos.yaml",
	} {
		f.files[tool] = new(string)
		cmd.Flags().Var(term.NonEmpty(f.files[tool]), string(tool), usage)
	}
}

// Given reports whether a flag names a file.
func (f *RemoteImport) Given() bool {
	for _, path := range f.files {
		if *path != "" {
			return true
		}
	}
	return false
}

// Read returns the definitions of the named remotes, and prints warnings about settings that are
// left out. A name may have the form OLD=NEW.
func (f *RemoteImport) Read(env *Env, names []string) ([]*remote.Definition, error) {
	var given []foreign.Tool
	for tool, path := range f.files {
		if *path != "" {
			given = append(given, tool)
		}
	}
	if len(given) != 1 {
		return nil, exitcode.UsageError(errors.New("give exactly one of --rclone, --mc, --ossutil and --coscli, followed by the file"))
	}
	path, in := *f.files[given[0]], env.In
	if path == fromInput {
		path = "standard input"
	} else {
		file, err := os.Open(path)
		if err != nil {
			return nil, exitcode.BadFlag(string(given[0]), "%v", err)
		}
		defer file.Close()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, conf.MaxFile+1))
	if err != nil {
		return nil, exitcode.BadFlag(string(given[0]), "%v", err)
	}
	config, err := foreign.Parse(given[0], path, data)
	if err != nil {
		return nil, exitcode.UsageError(err)
	}
	if given[0] == foreign.Rclone {
		config.Override(env.variables())
	}
	if len(names) == 0 {
		return nil, exitcode.UsageError(fmt.Errorf("name the remotes to import; %s", config.Summary()))
	}
	defs, warnings, err := config.Import(env.Stores, names...)
	if err != nil {
		return nil, exitcode.UsageError(fmt.Errorf("%w; nothing was imported", err))
	}
	for _, warning := range warnings {
		env.Warnf("%s", warning)
	}
	return defs, nil
}
