package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

// RemoteImport holds the flags that name another tool's configuration file.
type RemoteImport struct {
	files      map[foreign.Tool]*string
	b2Endpoint string
	typed      string // the name that Env.DefineRemote has returned for the remote to store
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
	cmd.Flags().Var(term.NonEmpty(&f.b2Endpoint), "endpoint", "the S3 endpoint `URL` for rclone's remotes of type b2")
	cmd.Flags().StringVar(&f.typed, "typed", "", "store the remote `NAME` that the command line defines")
	cmd.Flag("typed").Hidden = true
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
	if def := findRemote(env.inline, f.typed); def != nil && len(names) == 1 {
		def.Name = names[0]
		if old, _ := env.Remotes().Lookup(def.Name); old != nil && old.Endpoint == def.Endpoint && def.CA == "" {
			def.CA, def.Fingerprint = old.CA, old.Fingerprint // A script defines its remote again in every run.
		}
		return []*remote.Definition{def}, nil
	}
	var given []foreign.Tool
	for tool, path := range f.files {
		if *path != "" {
			given = append(given, tool)
		}
	}
	if len(given) != 1 {
		return nil, exitcode.UsageError(errors.New("give exactly one of --rclone, --mc, --ossutil and --coscli, followed by the file"))
	}
	path, in := *f.files[given[0]], fsutil.Interruptible(env.In)
	if path == fromInput {
		path = "standard input"
	} else {
		file, err := fsutil.OpenInput(path)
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
		config.UseB2Endpoint(f.b2Endpoint)
		config.NameAllDropped()
	}
	if len(names) == 0 {
		return nil, exitcode.UsageError(fmt.Errorf("name the remotes to import; %s", config.Summary()))
	}
	defs, warnings, err := config.Import(env.Stores, names...)
	if err != nil {
		return nil, exitcode.UsageError(fmt.Errorf("%w; nothing was imported", err))
	}
	usesEndpoint := func(d *remote.Definition) bool { return d.Endpoint == f.b2Endpoint }
	if f.b2Endpoint != "" && !slices.ContainsFunc(defs, usesEndpoint) {
		return nil, exitcode.BadFlag("endpoint", "applies only to rclone's remotes of type b2")
	}
	for _, warning := range warnings {
		env.Warnf("%s", warning)
	}
	return defs, nil
}
