package foreign

import (
	"cmp"
	"errors"
	"maps"
	"strings"

	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Inline is a remote that a command line defines or modifies, in terms of rclone's settings.
type Inline struct {
	Type string // rclone's type of remote; "" if Base is set
	Base string // the name of the remote that is modified
	// Options holds the settings in the location itself. They override all others.
	Options map[string]string
	// Flags holds the values of rclone's flags by name, such as s3-region. Those for other types of
	// remotes are ignored.
	Flags map[string]string
	// Complete is set if rclone's variables do not apply.
	Complete bool
}

// commandLine is the origin of such settings in messages.
const commandLine = "command line"

// rcloneTypes maps providers to rclone's types.
var rcloneTypes = map[string]string{"s3": "s3", "azblob": "azureblob", "gs": "gcs"}

// settings returns the settings that the command line gives to a remote of the given type.
func (in Inline) settings(kind string) map[string]setting {
	if kind == "google cloud storage" {
		kind = "gcs"
	}
	settings := map[string]setting{}
	for flag, value := range in.Flags {
		backend, key, _ := strings.Cut(strings.ReplaceAll(flag, "-", "_"), "_")
		switch backend {
		case kind:
			settings[key] = setting{value: value, variable: commandLine}
		case "client", "http": // These flags apply to every type.
			settings["global."+backend+"_"+key] = setting{value: value, variable: commandLine}
		}
	}
	for key, value := range in.Options {
		settings[key] = setting{value: value, variable: commandLine}
	}
	return settings
}

// Define translates a remote that has no Base, or whose Base is in rclone's variables or in file, which
// may be nil. It returns nil if they lack the Base.
func (in Inline) Define(stores store.Registry, env Environment, file *Config) (*remote.Definition, []string, error) {
	s := &section{settings: map[string]setting{}}
	if file == nil {
		file = &Config{env: env}
	}
	if in.Base != "" {
		s = file.section(in.Base)
	} else {
		if prefix := backendPrefixes[in.Type]; prefix != "" && !in.Complete {
			s.settings = env.settings(prefix)
		}
		s.settings["type"] = setting{value: in.Type, variable: commandLine}
	}
	if s == nil || s.settings["type"].value == "" {
		return nil, nil, nil
	}
	kind := strings.ToLower(s.settings["type"].value)
	if kind == "alias" { // The settings belong to its target, which Modify sees.
		return nil, nil, nil
	}
	maps.Copy(s.settings, in.settings(kind))
	t := in.translate(file, s)
	t.validate(stores)
	return &t.def, t.warnings, t.err
}

func (in Inline) translate(file *Config, s *section) *translation {
	s.origin = commandLine
	t := &translation{config: file, name: cmp.Or(in.Base, "remote")}
	t.def = remote.Definition{Name: t.name, Options: map[string]string{}}
	t.use(s)
	translateRclone(t)
	return t
}

// Modify returns a copy of one of Brigade's remotes with the settings applied. Its stored credentials
// never go to another server.
func (in Inline) Modify(stores store.Registry, base *remote.Definition) (*remote.Definition, []string, error) {
	settings := in.settings(rcloneTypes[base.Provider])
	delete(settings, "provider") // Brigade recognizes the server itself.
	switch {
	case len(settings) == 0:
		return base, nil, nil
	case base.Provider != "s3":
		return nil, nil, errors.New("a command line can change only S3 remotes; edit the remote instead")
	}
	fromEnvironment, pathStyle := settings["env_auth"].value == "true", settings["force_path_style"].value == "true"
	settings["type"], settings["env_auth"] = setting{value: "s3"}, setting{value: "true"}
	t := in.translate(&Config{}, &section{settings: settings})
	if divertsCredentials(base, &t.def) {
		return nil, nil, errors.New("the endpoint would send the remote's stored credentials to another server; " +
			"give the keys too, or add a remote for that server")
	}
	t.def = *overlay(base, &t.def)
	if fromEnvironment || t.def.AccessKey != "" {
		delete(t.def.Options, "anonymous")
	}
	if pathStyle && t.def.Options["path_style"] == "false" {
		delete(t.def.Options, "path_style")
	}
	if settings["acl"].value == "private" { // The translation leaves out this default.
		delete(t.def.Options, "acl")
	}
	t.validate(stores)
	return &t.def, t.warnings, t.err
}

// divertsCredentials reports whether changes keep the secret key of base, but replace its server.
func divertsCredentials(base, changes *remote.Definition) bool {
	standard := func(endpoint string) string { return strings.TrimPrefix(strings.TrimSuffix(endpoint, "/"), "https://") }
	keepsSecret := base.SecretKey != "" && changes.SecretKey == ""
	return keepsSecret && changes.Endpoint != "" && standard(changes.Endpoint) != standard(base.Endpoint)
}

// overlay returns a copy of base with the fields that are set in changes.
func overlay(base, changes *remote.Definition) *remote.Definition {
	d := base.Clone()
	d.Endpoint = cmp.Or(changes.Endpoint, d.Endpoint)
	d.Region = cmp.Or(changes.Region, d.Region)
	if changes.AccessKey != "" { // A token belongs to its key.
		d.AccessKey, d.SessionToken = changes.AccessKey, ""
	}
	d.SecretKey = cmp.Or(changes.SecretKey, d.SecretKey)
	d.SessionToken = cmp.Or(changes.SessionToken, d.SessionToken)
	d.RoleARN = cmp.Or(changes.RoleARN, d.RoleARN)
	d.RoleExternalID = cmp.Or(changes.RoleExternalID, d.RoleExternalID)
	d.RoleSessionName = cmp.Or(changes.RoleSessionName, d.RoleSessionName)
	d.CA = cmp.Or(changes.CA, d.CA)
	d.ClientCert = cmp.Or(changes.ClientCert, d.ClientCert)
	d.ClientKey = cmp.Or(changes.ClientKey, d.ClientKey)
	d.Proxy = cmp.Or(changes.Proxy, d.Proxy)
	d.Options = map[string]string{}
	maps.Copy(d.Options, base.Options)
	maps.Copy(d.Options, changes.Options)
	return d
}
