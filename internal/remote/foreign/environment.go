package foreign

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// rclone's variables and their precedence are described in https://rclone.org/docs/#config-file and
// https://rclone.org/docs/#precedence. mc's are parsed by parseEnvURLStr in its cmd/config.go.
const (
	rclonePrefix = "RCLONE_CONFIG_"
	mcPrefix     = "MC_HOST_"
)

// backendPrefixes maps the types of rclone's remotes to the prefix of the variables that apply to all
// remotes of that type.
var backendPrefixes = map[string]string{
	"s3": "RCLONE_S3_", "azureblob": "RCLONE_AZUREBLOB_", "gcs": "RCLONE_GCS_", "google cloud storage": "RCLONE_GCS_",
	"b2": "RCLONE_B2_",
}

// Environment maps the names of environment variables to their values. rclone and mc accept remotes
// that are defined there.
type Environment map[string]string

// NewEnvironment parses a list in the format of os.Environ.
func NewEnvironment(environ []string) Environment {
	e := Environment{}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		e[name] = value
	}
	return e
}

// Names returns the names of the remotes that the variables define completely, in sorted order.
func (e Environment) Names() (names []string) {
	for variable := range e {
		if name, ok := rcloneRemoteOf(variable); ok {
			names = append(names, strings.ToLower(name))
		} else if name, ok := strings.CutPrefix(variable, mcPrefix); ok {
			names = append(names, name)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return remote.CheckName(name) != nil })
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// rcloneRemoteOf returns the NAME in RCLONE_CONFIG_NAME_TYPE.
func rcloneRemoteOf(variable string) (name string, ok bool) {
	rest, hasPrefix := strings.CutPrefix(variable, rclonePrefix)
	name, hasSuffix := strings.CutSuffix(rest, "_TYPE")
	return name, hasPrefix && hasSuffix
}

// Variables returns the names of the variables that configure the named remote, in sorted order. Of
// those for all S3 remotes, it returns the ones that decide where or how objects are stored.
func (e Environment) Variables(name string) (variables []string) {
	for key := range strings.FieldsSeq("ENDPOINT REGION ACCESS_KEY_ID ACL STORAGE_CLASS SERVER_SIDE_ENCRYPTION SSE_CUSTOMER_ALGORITHM VERSION_AT") {
		if variable := backendPrefixes["s3"] + key; e[variable] != "" {
			variables = append(variables, variable)
		}
	}
	for s := range maps.Values(e.rcloneSettings(name)) {
		variables = append(variables, s.variable)
	}
	if _, ok := e[mcPrefix+name]; ok {
		variables = append(variables, mcPrefix+name)
	}
	slices.Sort(variables)
	return variables
}

// Lookup returns the remote that the variables define, or nil if none of them is about that name.
// As in rclone, settings that they lack come from rclone's configuration file.
func (e Environment) Lookup(stores store.Registry, name string) (def *remote.Definition, warnings []string, err error) {
	var c *Config
	switch url, isAlias := e[mcPrefix+name]; {
	case len(e.rcloneSettings(name)) > 0:
		if c, err = e.rcloneConfig(); err != nil {
			warnings = []string{fmt.Sprintf("remote %s is read from the environment alone: %v", name, err)}
			c = &Config{translate: translateRclone}
		}
		c.env = e
		if s := c.section(name); s.settings["type"].value == "" {
			return nil, nil, nil // The variables may be those of another remote whose name starts with this one.
		}
	case isAlias:
		s, err := mcAlias(mcPrefix+name, url)
		if err != nil {
			return nil, nil, err
		}
		c = &Config{path: filepath.Join(cmp.Or(e["MC_CONFIG_DIR"], filepath.Join(e.home(), ".mc")), "config.json"), translate: translateMC}
		c.sections = map[string]*section{name: s}
	default:
		return nil, nil, nil
	}
	defs, more, err := c.Import(stores, name)
	if err != nil {
		return nil, nil, err
	}
	return defs[0], append(warnings, more...), nil
}

func (e Environment) home() string { return cmp.Or(e["HOME"], e["USERPROFILE"]) }

// RcloneConfigPath returns the path of the file that rclone would read, or "" if there is none.
func (e Environment) RcloneConfigPath() string {
	path, isGiven := e["RCLONE_CONFIG"]
	paths := []string{path}
	if !isGiven {
		paths = slices.DeleteFunc([]string{
			filepath.Join(e["APPDATA"], "rclone", "rclone.conf"), filepath.Join(e["XDG_CONFIG_HOME"], "rclone", "rclone.conf"),
			filepath.Join(e.home(), ".config", "rclone", "rclone.conf"), filepath.Join(e.home(), ".rclone.conf"),
		}, func(path string) bool { return !filepath.IsAbs(path) })
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			return path
		}
	}
	return ""
}

// rcloneConfig parses the file that rclone would read. The result is empty if there is none.
func (e Environment) rcloneConfig() (*Config, error) {
	path := e.RcloneConfigPath()
	if path == "" {
		return &Config{translate: translateRclone}, nil
	}
	data, err := fsutil.ReadLimited(path, conf.MaxFile)
	if err != nil {
		return nil, err
	}
	return Parse(Rclone, path, data)
}

// settings returns the variables that start with prefix, as settings named by the rest.
func (e Environment) settings(prefix string) map[string]setting {
	settings := map[string]setting{}
	for variable, value := range e {
		if key, ok := strings.CutPrefix(variable, prefix); ok {
			settings[strings.ToLower(key)] = setting{value: value, variable: variable}
		}
	}
	return settings
}

// rcloneSettings returns the settings in the variables of one remote.
func (e Environment) rcloneSettings(name string) map[string]setting {
	settings := e.settings(rclonePrefix + strings.ToUpper(name) + "_")
	// The variables of a remote "a_b" also start with the prefix of "a".
	for key := range maps.Clone(settings) {
		if other, ok := strings.CutSuffix(key, "_type"); ok {
			maps.DeleteFunc(settings, func(key string, _ setting) bool { return strings.HasPrefix(key, other+"_") })
		}
	}
	return settings
}

// override returns the section of one of rclone's remotes with the variables applied. s is the
// section in the file. It may be nil, and so is the result if no variable is about the remote either.
func (e Environment) override(name string, s *section) *section {
	own := e.rcloneSettings(name)
	if s == nil && len(own) == 0 {
		return nil
	}
	merged := (&section{settings: own}).over(s).flatten()
	maps.Copy(merged.settings, e.settings(cmp.Or(backendPrefixes[strings.ToLower(merged.settings["type"].value)], "\x00")))
	maps.Copy(merged.settings, own)
	if s != nil {
		merged.line = s.line
	}
	return merged
}

// mcURL matches SCHEME://[KEY:SECRET[:TOKEN]@]HOST. mc does not decode escapes in it.
var mcURL = lazyre.New(`^(https?://)(?:([^:]*):([^:]*)(?::(.*))?@)?([^@]*)$`)

// mcAlias converts the value of one of mc's variables to the settings of an alias.
func mcAlias(variable, url string) (*section, error) {
	m := mcURL.FindStringSubmatch(url)
	if m == nil {
		return nil, fmt.Errorf("%s: expected https://ACCESS_KEY:SECRET_KEY@HOST", variable)
	}
	s := &section{settings: map[string]setting{}}
	for key, value := range map[string]string{"url": m[1] + m[5], "accesskey": m[2], "secretkey": m[3], "sessiontoken": m[4]} {
		s.settings[key] = setting{value: value, variable: variable}
	}
	return s, nil
}
