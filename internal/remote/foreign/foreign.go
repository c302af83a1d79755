// Package foreign reads remotes from the configuration files of rclone, mc, ossutil and coscli.
//
// Each format is parsed into sections of settings, and each tool has a function that translates one
// section. These files contain secrets, and a typo can turn a secret into a key or into part of
// another value. Messages therefore give the line number, and name only settings that are known.
package foreign

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Tool is a program whose configuration can be imported.
type Tool string

// The supported tools.
const (
	Rclone  Tool = "rclone"
	MC      Tool = "mc"
	Ossutil Tool = "ossutil"
	Coscli  Tool = "coscli"
)

// Config is the parsed configuration file of a tool.
type Config struct {
	path       string
	sections   map[string]*section // by the name under which they can be imported
	translate  func(*translation)
	env        Environment // overrides the file; nil unless the tool is rclone
	b2Endpoint string      // see UseB2Endpoint
	namesAll   bool        // see NameAllDropped
}

// NameAllDropped makes Import also name the dropped settings that do not affect how objects are stored.
// That suits a one-time import, but not a command that reads the file in every run.
func (c *Config) NameAllDropped() { c.namesAll = true }

// Override makes rclone's environment variables take precedence over its file, as they do in rclone.
func (c *Config) Override(env Environment) { c.env = env }

// section returns all settings of a remote, or nil if no remote has that name.
func (c *Config) section(name string) *section {
	s := c.sections[name]
	if c.env != nil {
		return c.env.override(name, s)
	}
	if s == nil {
		return nil
	}
	return s.flatten()
}

// Parse parses a configuration file. path is used in messages, and to find the files next to it.
func Parse(tool Tool, path string, data []byte) (*Config, error) {
	text, err := conf.DecodeText(path, data)
	if err != nil {
		return nil, err
	}
	c := &Config{path: path}
	switch tool {
	case Rclone:
		c.translate, err = translateRclone, c.parseRclone(text)
	case MC:
		c.translate, err = translateMC, c.parseMC(text)
	case Ossutil:
		c.translate, err = translateOssutil, c.parseOssutil(text)
	case Coscli:
		c.translate, err = translateCoscli, c.parseCoscli(text)
	default:
		err = fmt.Errorf("unknown tool %q", tool)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Names returns the names of the file's remotes in sorted order, whether or not they can be imported.
func (c *Config) Names() []string { return slices.Sorted(maps.Keys(c.sections)) }

// Import translates the selected remotes, and fails if any of them cannot be used. A selection is a
// name, or OLD=NEW to rename the remote. The warnings describe settings that were left out.
func (c *Config) Import(stores store.Registry, selections ...string) (defs []*remote.Definition, warnings []string, err error) {
	for _, selection := range selections {
		from, to, renamed := strings.Cut(selection, "=")
		if from = strings.TrimSuffix(from, ":"); !renamed {
			to = from
		}
		s := c.section(from)
		if s == nil {
			return nil, nil, c.notFound(from)
		}
		if err := remote.CheckName(to); err != nil {
			return nil, nil, fmt.Errorf("%w; to import it under another name, write %q", err, from+"=NAME")
		}
		if slices.ContainsFunc(defs, func(d *remote.Definition) bool { return d.Name == to }) {
			return nil, nil, fmt.Errorf("the name %s is given more than once", to)
		}
		t := &translation{config: c, name: from, def: remote.Definition{Name: to, Options: map[string]string{}}}
		t.use(s)
		c.translate(t)
		if c.namesAll {
			t.nameIgnored()
		}
		t.validate(stores)
		if t.err != nil {
			return nil, nil, t.err
		}
		defs, warnings = append(defs, &t.def), append(warnings, t.warnings...)
	}
	return defs, warnings, nil
}

func (c *Config) notFound(name string) error {
	if near := suggest.Nearest(name, c.Names()); near != "" {
		return fmt.Errorf("%s has no remote named %q; did you mean %q?", c.path, name, near)
	}
	return fmt.Errorf("%s has no remote named %q; %s", c.path, name, c.Summary())
}

// Summary returns a clause that lists the file's remotes.
func (c *Config) Summary() string {
	if len(c.sections) == 0 {
		return "the file has no remotes"
	}
	return fmt.Sprintf("the file has: %.1000s", strings.Join(c.Names(), ", "))
}

// errorAt returns an error for a line of the file.
func (c *Config) errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s", c.path, line, fmt.Sprintf(format, args...))
}
