package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

// RegisterRcloneConfig adds the hidden flag that rclone's --config is translated to.
func (e *Env) RegisterRcloneConfig(cmd *cobra.Command) {
	// A translation may have set the file before it builds this command.
	cmd.Flags().StringVar(&e.rcloneConfig, "rclone-config", e.rcloneConfig, "read remotes from rclone's `FILE` first")
	cmd.Flag("rclone-config").Hidden = true
}

// RegisterTrustBundle adds the hidden flag that --ca-bundle and --ca-cert are translated to. All stores
// read the variable that it sets.
func RegisterTrustBundle(cmd *cobra.Command) {
	cmd.Flags().Func("trust-bundle", "trust the certificates in `FILE`", func(path string) error {
		if _, err := remote.ReadPEM(path); err != nil {
			return err
		}
		return os.Setenv("AWS_CA_BUNDLE", path)
	})
	cmd.Flag("trust-bundle").Hidden = true
}

// jobRemotes returns the remotes that the locations of a job can name.
func (e *Env) jobRemotes() job.Remotes {
	if e.rcloneConfig == "" {
		return e.UserRemotes()
	}
	return rcloneRemotes{e.UserRemotes(), e.rcloneConfig}
}

// rcloneRemotes puts the remotes in a configuration file of rclone before the user's own. The file is
// read for each lookup, so that a long run sees renewed credentials.
type rcloneRemotes struct {
	UserRemotes
	path string
}

func (r rcloneRemotes) read() (*foreign.Config, error) {
	data, err := fsutil.ReadLimited(r.path, conf.MaxFile)
	if err != nil {
		return nil, fmt.Errorf("read rclone's configuration: %w", err)
	}
	config, err := foreign.Parse(foreign.Rclone, r.path, data)
	if err == nil {
		config.Override(r.variables)
	}
	return config, err
}

// readFor is like read, and completes the named remote from an earlier import.
func (r rcloneRemotes) readFor(name string) (*foreign.Config, error) {
	config, err := r.read()
	if err == nil {
		imported, _ := r.file.Lookup(name) // Without it, the import says what is missing.
		config.RecallB2Endpoint(imported)
	}
	return config, err
}

// find returns a remote in the file, or nil if the file has none with that name.
func (r rcloneRemotes) find(name string) (def *remote.Definition, warnings []string, err error) {
	config, err := r.readFor(name)
	if err != nil || !slices.Contains(config.Names(), name) {
		return nil, nil, err
	}
	defs, warnings, err := config.Import(r.stores, name)
	if err != nil {
		return nil, nil, err
	}
	return defs[0], warnings, nil
}

// Lookup implements job.Remotes.
func (r rcloneRemotes) Lookup(name string) (*remote.Definition, error) {
	if def := findRemote(r.inline, name); def != nil { // As in rclone, it needs no file.
		return def, nil
	}
	if def, _, err := r.find(name); def != nil || err != nil {
		return def, err
	}
	return r.UserRemotes.Lookup(name)
}

// Names implements job.Remotes.
func (r rcloneRemotes) Names() ([]string, error) {
	names, err := r.UserRemotes.Names()
	if config, readErr := r.read(); readErr == nil { // Lookup reports the error.
		names = slices.Compact(slices.Sorted(slices.Values(append(names, config.Names()...))))
	}
	return names, err
}

// Warnings implements job.RemoteWarner.
func (r rcloneRemotes) Warnings(name string) []string {
	if def, warnings, _ := r.find(name); def != nil { // Lookup reports the error.
		return warnings
	}
	return r.UserRemotes.Warnings(name)
}

// importAdvice returns the way to use a remote in the configuration file that rclone would read, or ""
// if the file has none with the name.
func (r UserRemotes) importAdvice(name string) string {
	theirs := rcloneRemotes{r, r.variables.RcloneConfigPath()}
	config, err := theirs.readFor(name)
	if err != nil || !slices.Contains(config.Names(), name) {
		return ""
	}
	if _, _, err := config.Import(r.stores, name); err != nil {
		return fmt.Sprintf("only rclone has a remote named %s: %v", name, err)
	}
	return fmt.Sprintf("only rclone has a remote named %s; to import it, run: %s",
		name, cmdline.Join("brigade", "remote", "import", "--rclone", theirs.path, name))
}

// RcloneDisagrees returns the path of the configuration file that rclone would read, if that file and
// the user have remotes with the given name that may be on different servers. That includes one
// in the file that Brigade cannot import. It returns "" otherwise, or if the file cannot be read.
func (e *Env) RcloneDisagrees(name string) (file string) {
	theirs := rcloneRemotes{e.UserRemotes(), e.variables().RcloneConfigPath()}
	config, err := theirs.readFor(name)
	if err != nil || !slices.Contains(config.Names(), name) {
		return ""
	}
	ours, _ := e.UserRemotes().Lookup(name) // The command reports the error.
	if ours == nil {
		return ""
	}
	if defs, _, err := config.Import(theirs.stores, name); err == nil && serverOf(defs[0]) == serverOf(ours) {
		return ""
	}
	return theirs.path
}

// RcloneSettings implements the field of that name in compat.Env.
func (e *Env) RcloneSettings(name string) (warnings []string, changed string) {
	theirs, warnings, _ := rcloneRemotes{e.UserRemotes(), e.variables().RcloneConfigPath()}.find(name)
	if theirs == nil { // RcloneDisagrees reports a remote that cannot be imported.
		return nil, ""
	}
	ours, _ := e.UserRemotes().Lookup(name) // The command reports the error.
	if ours == nil {
		return nil, ""
	}
	printed := e.UserRemotes().Warnings(name)
	warnings = slices.DeleteFunc(warnings, func(w string) bool { return slices.Contains(printed, w) })
	for _, option := range []string{"acl", "sse", "sse_kms_key_id"} {
		if theirs.Options[option] != ours.Options[option] {
			return warnings, option
		}
	}
	return warnings, ""
}

// serverOf returns the settings that decide which buckets a remote's names refer to.
func serverOf(d *remote.Definition) [4]string {
	_, host, hasScheme := strings.Cut(d.Endpoint, "://")
	if !hasScheme {
		host = d.Endpoint
	}
	return [4]string{d.Provider, strings.ToLower(strings.TrimSuffix(host, "/")), d.Options["account"], d.Options[remote.OptionProfile]}
}
