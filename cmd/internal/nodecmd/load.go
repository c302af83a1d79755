package nodecmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/node"
)

// Origins of a configuration value, other than a file or an environment variable.
const (
	originDefault = "default"
	originFlag    = "command line"
	originMemory  = "remembered"
)

// configSource holds the inputs from which a node's configuration is read, at startup and on every
// reload.
type configSource struct {
	getenv func(string) string
	config string            // value of --config; "" means use BRIGADE_CONFIG
	given  map[string]string // flags set on the command line, by name
}

// liveFlags returns the names of the flags that a reload can change without a restart.
func liveFlags() []string { return []string{"log-level", "memory", "stop-timeout"} }

// load builds the configuration.
func (s configSource) load() (*node.Config, error) {
	cfg, _, err := s.resolve()
	return cfg, err
}

// resolve builds the configuration, and the options that the node should remember. The command line
// overrides the environment, which overrides the file, which overrides the remembered options.
func (s configSource) resolve() (*node.Config, *options, error) {
	f := &nodeFlags{}
	flags := pflag.NewFlagSet("node start", pflag.ContinueOnError)
	flags.SortFlags = false
	f.register(flags)
	in, err := s.readInputs(flags)
	if err != nil {
		return nil, nil, err
	}
	origins := map[string]string{}
	flags.VisitAll(func(flag *pflag.Flag) {
		value, origin := in.valueOf(flag.Name)
		if origin != originDefault && err == nil {
			value = normalizeValue(flag, value)
			if err = checkValue(flag, value); err == nil && flag.Value.Set(value) != nil {
				err = exitcode.BadFlag(flag.Name, "%w", parseError(flag, value))
			}
		}
		origins[flag.Name] = origin
		if err == nil && flag.Value.String() == "" && origin == originFlag {
			origins[flag.Name] = originDefault // An empty value restores the default.
		}
	})
	var cfg *node.Config
	if err == nil {
		cfg, err = f.config(s.getenv)
	}
	if err != nil {
		return nil, nil, withOrigin(err, origins, in.file)
	}
	cfg.File, cfg.ExplicitConcurrency = in.path, origins["concurrency"] != originDefault
	flags.VisitAll(func(flag *pflag.Flag) { cfg.Values = append(cfg.Values, effectiveValue(cfg, flag, origins[flag.Name])) })
	next, err := in.toRemember(cfg)
	return cfg, next, err
}

// inputs holds everything from which a configuration is built.
type inputs struct {
	configSource
	path       string                    // the configuration file; "" if there is none
	file       map[string]conf.NodeValue // the values in that file
	remembered map[string]option         // the remembered values that apply to this start
}

// readInputs reads the configuration file and the remembered options.
func (s configSource) readInputs(flags *pflag.FlagSet) (*inputs, error) {
	in := &inputs{configSource: s, path: cmp.Or(s.config, s.getenv(VariableOf("config")))}
	if err := in.readFile(flags); err != nil {
		return nil, err
	}
	// Flags that name a key file describe the whole node, as those of services and scripts do. An
	// option that is removed from them must not linger.
	keyFile, _ := in.valueOf("cluster-key-file")
	if keyFile != "" && !s.isPlain() {
		return in, nil
	}
	given, _ := in.valueOf("data")
	data, err := process.DataDir(s.getenv, strings.TrimSpace(given))
	if err != nil {
		return in, nil // The flags' validation reports it.
	}
	last, err := readOptions(data)
	if err != nil {
		return nil, err
	}
	in.remembered = last.Values
	if in.path != "" || keyFile != "" { // Such a start also supplies its own environment.
		maps.DeleteFunc(in.remembered, func(name string, o option) bool { return o.Variable || in.file[name].Text != "" })
	}
	if in.path != "" {
		return in, nil
	}
	in.path = last.Config
	if err := in.readFile(flags); err != nil {
		return nil, exitcode.UsageError(fmt.Errorf("%w (remembered in %s)", err, filepath.Join(data, optionsFile)))
	}
	delete(in.file, "data")
	// A value keeps overriding the file only until the file's value changes.
	maps.DeleteFunc(in.remembered, func(name string, o option) bool {
		return in.file[name].Text != "" && in.file[name].Text != o.Overrides
	})
	return in, nil
}

// isPlain reports whether the command line has no flags other than --data.
func (s configSource) isPlain() bool {
	_, hasData := s.given["data"]
	return s.config == "" && (len(s.given) == 0 || len(s.given) == 1 && hasData)
}

// readFile reads the configuration file, if there is one.
func (in *inputs) readFile(flags *pflag.FlagSet) (err error) {
	if in.path == "" {
		return nil
	}
	var known []string
	flags.VisitAll(func(flag *pflag.Flag) { known = append(known, flag.Name) })
	if in.file, err = conf.ReadNode(in.path, known); err != nil {
		return exitcode.UsageError(err)
	}
	return nil
}

// valueOf returns the value of a flag and its origin.
func (in *inputs) valueOf(name string) (value, origin string) {
	if value, ok := in.given[name]; ok {
		return value, originFlag
	}
	if value := in.getenv(VariableOf(name)); value != "" {
		return value, "environment: " + VariableOf(name)
	}
	if o, ok := in.remembered[name]; ok {
		return o.Value, originMemory
	}
	if value, ok := in.file[name]; ok {
		return value.Text, in.path
	}
	return "", originDefault
}

// toRemember returns the options with which a plain start results in the same configuration.
func (in *inputs) toRemember(cfg *node.Config) (next *options, err error) {
	next = &options{}
	if in.path != "" {
		if next.Config, err = filepath.Abs(in.path); err != nil {
			return nil, fmt.Errorf("find the configuration file: %w", err)
		}
	}
	for _, v := range cfg.Values {
		variable := v.Origin == "environment: "+v.Variable || v.Origin == originMemory && in.remembered[v.Name].Variable
		if variable || v.Origin == originFlag || v.Origin == originMemory {
			err = errors.Join(err, next.add(cfg, v, variable, in.file))
		}
	}
	return next, err
}

// withOrigin adds the origin of an invalid value, an environment variable or a position in the
// file, to a flag error. It returns other errors unchanged.
func withOrigin(err error, origins map[string]string, file map[string]conf.NodeValue) error {
	var bad *exitcode.FlagError
	if !errors.As(err, &bad) {
		return err
	}
	where := ""
	switch origin := origins[bad.Flag]; origin {
	case originFlag, originDefault, "":
	case "environment: " + VariableOf(bad.Flag):
		where = origin
	case originMemory:
		where = "remembered option " + bad.Flag
	default:
		where = file[bad.Flag].Place + ": " + bad.Flag
	}
	return exitcode.UsageError(&exitcode.FlagError{Flag: bad.Flag, Origin: where, Err: bad.Err})
}

// effectiveValue returns the value of a flag after defaults and normalization have been applied.
func effectiveValue(c *node.Config, flag *pflag.Flag, origin string) node.ConfigValue {
	v := node.ConfigValue{
		Name: flag.Name, Value: flag.Value.String(), Origin: origin, Variable: VariableOf(flag.Name),
		Live: slices.Contains(liveFlags(), flag.Name), Quoted: flag.Value.Type() == "string",
	}
	switch flag.Name {
	case "data":
		v.Value = c.DataDir
	case "log-file":
		v.Value = c.LogFile
	case "bind":
		v.Value = c.Bind
	case "http":
		v.Value = c.HTTP
	case "join":
		v.Value = strings.Join(c.Join, ",")
	}
	return v
}

// printConfig writes the configuration in the format that --config reads, with the origin of each
// value in a trailing comment.
func printConfig(c *node.Config, w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(struct {
			File   string             `json:"file"`
			Values []node.ConfigValue `json:"values"`
		}{c.File, c.Values})
	}
	var b strings.Builder
	b.WriteString("# Effective configuration, in the format that --config reads. SIGHUP reloads the values marked live.\n")
	for _, v := range c.Values {
		line := v.Name + ": " + v.Value
		switch {
		case v.Value == "":
			line = "# " + v.Name + ":" // The file format does not allow empty values.
		case v.Quoted:
			line = v.Name + ": " + strconv.Quote(v.Value)
		}
		origin := v.Origin
		if v.Live {
			origin += ", live"
		}
		pad := max(1, 44-utf8.RuneCountInString(line))
		fmt.Fprintf(&b, "%s%*s# %s\n", line, pad, "", origin)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// CheckConfig checks a configuration file for nodes on other machines. It ignores this machine's
// environment.
func CheckConfig(file string) error {
	noEnv := func(string) string { return "" }
	_, err := configSource{getenv: noEnv, config: file, given: map[string]string{"cluster-key-file": "cluster.key", "data": "data"}}.load()
	return err
}

// Configure returns the configuration of a start with the given file, which may be "", and flags. The
// function remember saves the flags for later starts.
func Configure(getenv func(string) string, file string, flags map[string]string) (_ *node.Config, remember func() error, _ error) {
	cfg, next, err := configSource{getenv: getenv, config: file, given: flags}.resolve()
	if err != nil {
		return nil, nil, err
	}
	return cfg, func() error { return next.save(cfg.DataDir) }, nil
}
