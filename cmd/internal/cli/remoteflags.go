package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// fromInput is the value of a flag whose secret is typed at a prompt or read from standard input.
const fromInput = "-"

// flagKind determines how the value of a remote's flag is interpreted.
type flagKind int

const (
	plainFlag  flagKind = iota // the setting itself
	pemFlag                    // the name of a file whose contents are stored
	keyFlag                    // like pemFlag, or a reference
	secretFlag                 // a reference or fromInput
	mixedFlag                  // like secretFlag, or a literal value that is not secret
)

// remoteFlag is a flag that sets one field of a remote.
type remoteFlag struct {
	name  string
	kind  flagKind
	field *string
	usage string
}

// remoteFlagsOf returns the flags for the fields of d. Secrets are read in this order.
func remoteFlagsOf(d *remote.Definition) []remoteFlag {
	return []remoteFlag{
		{"provider", plainFlag, &d.Provider, "the URL `SCHEME` of the store, such as s3, oss or azblob; a new remote defaults to s3"},
		{"endpoint", plainFlag, &d.Endpoint, "the server's `URL`, unless it is the provider's default"},
		{"region", plainFlag, &d.Region, "the `REGION` of the buckets"},
		{"access-key", mixedFlag, (*string)(&d.AccessKey), "the access key's `ID`, env:NAME, file:PATH, or - to type or pipe it"},
		{"secret-key", secretFlag, (*string)(&d.SecretKey), "the `SOURCE` of the secret key: env:NAME, file:PATH, or - to type or pipe it"},
		{"session-token", secretFlag, (*string)(&d.SessionToken), "the `SOURCE` of the session token: env:NAME, file:PATH, or - to type or pipe it"},
		{"role-arn", plainFlag, &d.RoleARN, "assume the IAM role with this `ARN` (s3 only)"},
		{"role-external-id", secretFlag, (*string)(&d.RoleExternalID), "the `SOURCE` of the role's external ID: env:NAME, file:PATH, or - to type or pipe it"},
		{"role-session-name", plainFlag, &d.RoleSessionName, "the `NAME` of the role's sessions (default brigade)"},
		{"ca-file", pemFlag, &d.CA, "also trust the certificate authorities in this PEM `FILE`"},
		{"fingerprint", plainFlag, &d.Fingerprint, "trust only the server certificate with this `SHA256` fingerprint"},
		{"client-cert", pemFlag, &d.ClientCert, "present the client certificate in this PEM `FILE`"},
		{"client-key", keyFlag, (*string)(&d.ClientKey), "the PEM `FILE` with the client certificate's key, or env:NAME or file:PATH"},
		{"proxy", mixedFlag, (*string)(&d.Proxy), "the proxy's `URL`, or none; if it has a password, use env:NAME, file:PATH or -"},
	}
}

// RemoteFlags holds the flags that define a remote, for commands that add or edit one.
type RemoteFlags struct {
	given   remote.Definition // the flags' values; after Read, the values to store
	profile string
	options []string
	unset   []string
	read    bool
}

// Register adds the flags to cmd. editing adds --unset.
func (f *RemoteFlags) Register(cmd *cobra.Command, editing bool) {
	for _, flag := range remoteFlagsOf(&f.given) {
		cmd.Flags().Var(term.NonEmpty(flag.field), flag.name, flag.usage)
	}
	cmd.Flags().Var(term.NonEmpty(&f.profile), remote.OptionProfile, "use the credentials of this `PROFILE` of the shared AWS configuration")
	cmd.Flags().StringArrayVar(&f.options, "option", nil, "set a URL option of the provider, as `NAME=VALUE` (repeatable)")
	term.CompleteFlag(cmd, "provider", term.OneOf(remote.Providers(job.Providers())...))
	if editing {
		cmd.Flags().StringSliceVar(&f.unset, "unset", nil, "remove a `SETTING`, named like its flag or URL option (repeatable)")
	}
}

// Read reads the files and secrets that the flags name. Apply calls it if necessary, so call it
// first only to avoid prompting while a lock is held.
func (f *RemoteFlags) Read(env *Env) error {
	if f.read {
		return nil
	}
	f.read = true
	if f.given.AccessKey != "" && f.given.SecretKey == "" && env.Interactive() {
		f.given.SecretKey = fromInput
	}
	if strings.Contains(string(f.given.Proxy), "@") && !f.given.Proxy.IsReference() {
		return exitcode.BadFlag("proxy", "other users can see a password on the command line; use env:NAME, file:PATH, or - to type or pipe the URL")
	}
	var asked []remoteFlag
	for _, flag := range remoteFlagsOf(&f.given) {
		if *flag.field == fromInput && (flag.kind == secretFlag || flag.kind == mixedFlag) {
			asked = append(asked, flag)
		} else if err := flag.load(); err != nil {
			return exitcode.BadFlag(flag.name, "%v", err)
		}
	}
	return askSecrets(env, asked)
}

// load replaces the flag's value with the value to store.
func (f remoteFlag) load() (err error) {
	value := *f.field
	switch {
	case value == "" || f.kind == plainFlag:
	case f.kind != pemFlag && remote.Secret(value).IsReference():
		if path, isFile := strings.CutPrefix(value, "file:"); isFile {
			path, err = filepath.Abs(path)
			*f.field = "file:" + path
		}
	case f.kind == pemFlag || f.kind == keyFlag:
		*f.field, err = remote.ReadPEM(value)
	case f.kind == secretFlag:
		err = errors.New("other users can see a secret on the command line; use env:NAME, file:PATH, or - to type or pipe it")
	}
	return err
}

// askSecrets prompts for the flags' values, or reads them from standard input if that is not a
// terminal. Several values take one line each. A single value may span lines, as a JSON key does.
func askSecrets(env *Env, flags []remoteFlag) error {
	var names []string
	for _, flag := range flags {
		names = append(names, strings.ReplaceAll(flag.name, "-", " "))
	}
	if len(names) == 0 {
		return nil
	}
	if _, isFile := env.In.(*os.File); isFile && env.Terminals.In {
		typed, err := env.AskSecrets(names)
		for i, flag := range flags {
			*flag.field = conf.TrimSecret(typed[names[i]])
		}
		return err
	}
	data, err := io.ReadAll(io.LimitReader(fsutil.Interruptible(env.In), conf.MaxFile+1))
	if err != nil {
		return exitcode.FatalError(fmt.Errorf("read standard input: %w", err))
	}
	text, err := conf.DecodeText("standard input", data)
	if err != nil {
		return exitcode.UsageError(err)
	}
	values := []string{strings.TrimSpace(text)}
	if len(flags) > 1 || !strings.HasPrefix(values[0], "{") {
		values = strings.Split(values[0], "\n")
	}
	if len(values) != len(flags) || slices.ContainsFunc(values, func(v string) bool { return conf.TrimSecret(v) == "" }) {
		return exitcode.UsageError(fmt.Errorf("standard input must have one line for each of these, in this order: %s", strings.Join(names, ", ")))
	}
	for i, flag := range flags {
		*flag.field = conf.TrimSecret(values[i])
	}
	return nil
}

// SetsCredentials reports whether the flags replace or remove the secret key.
func (f *RemoteFlags) SetsCredentials() bool {
	return f.given.SecretKey != "" || slices.Contains(f.unset, "access-key") || slices.Contains(f.unset, "secret-key")
}

// Apply changes def as the flags specify, and validates the result.
func (f *RemoteFlags) Apply(env *Env, def *remote.Definition) error {
	if err := f.Read(env); err != nil {
		return err
	}
	if f.given.AccessKey != "" && f.given.SecretKey == "" {
		return exitcode.BadFlag("access-key", "the secret key is missing; add --secret-key with env:NAME, file:PATH, or - to pipe it")
	}
	isNew := def.Provider == ""
	def.Options = maps.Collect(maps.All(def.Options))
	for _, name := range f.unset {
		if err := unsetField(def, name); err != nil {
			return err
		}
	}
	if f.given.SecretKey != "" {
		def.SessionToken = "" // a token is valid only with the key that it was issued with
	}
	fields := remoteFlagsOf(def)
	for i, flag := range remoteFlagsOf(&f.given) {
		if *flag.field != "" {
			*fields[i].field = *flag.field
		}
	}
	for _, option := range f.options {
		name, value, _ := strings.Cut(option, "=")
		if value == "" {
			return exitcode.BadFlag("option", "expected NAME=VALUE, such as path_style=true")
		}
		def.Options[name] = value
	}
	if f.profile != "" {
		def.Options[remote.OptionProfile] = f.profile
	}
	if isNew {
		def.Provider = cmp.Or(def.Provider, "s3")
		def.SetDefaults()
	}
	if err := def.Validate(env.Stores); err != nil {
		return exitcode.UsageError(err)
	}
	warnOfUnusedSettings(env, def)
	return nil
}

// unsetField removes a setting or an option, together with the settings that depend on it.
func unsetField(def *remote.Definition, name string) error {
	if _, ok := def.Options[name]; ok {
		delete(def.Options, name)
		return nil
	}
	flags := remoteFlagsOf(def)
	i := slices.IndexFunc(flags, func(flag remoteFlag) bool { return flag.name == name && name != "provider" })
	if i < 0 {
		return exitcode.BadFlag("unset", "the remote has no setting or option %.40q that can be removed", name)
	}
	*flags[i].field = ""
	switch name {
	case "access-key", "secret-key":
		def.AccessKey, def.SecretKey, def.SessionToken = "", "", ""
	case "client-cert", "client-key":
		def.ClientCert, def.ClientKey = "", ""
	case "role-arn":
		def.RoleExternalID, def.RoleSessionName = "", ""
	}
	return nil
}

func warnOfUnusedSettings(env *Env, def *remote.Definition) {
	if strings.HasPrefix(def.Endpoint, "http://") && (store.Connection{CA: def.CA, Fingerprint: def.Fingerprint, ClientCert: def.ClientCert} != store.Connection{}) {
		env.Warnf("the endpoint uses http://, so its certificate settings have no effect")
	}
	if def.AccessKey != "" && def.Options[remote.OptionProfile] != "" {
		env.Warnf("the remote has an access key, so the credentials of its profile are not used")
	}
}
