package foreign

import (
	"maps"
	"strings"
)

// section holds the settings of one remote.
type section struct {
	line     int
	repeated int // the line of a second section with the same name; 0 if there is none
	settings map[string]setting
	base     *section // supplies the settings that this section lacks; may be nil
	origin   string   // names a section that has no line; "" means the environment
}

// setting is one value in a section.
type setting struct {
	value     string
	line      int
	overrides int    // the line of an earlier, different value for the same key; 0 if there is none
	variable  string // the environment variable that the value comes from; "" if it is in the file
}

// open returns the section with the given name, which starts on line, and creates it if necessary.
func open(sections map[string]*section, name string, line int) *section {
	if s := sections[name]; s != nil {
		s.repeated = line
		return s
	}
	sections[name] = &section{line: line, settings: map[string]setting{}}
	return sections[name]
}

// set stores a value. The last value of a key wins, as it does in the tools.
func (s *section) set(key, value string, line int) {
	now := setting{value: value, line: line}
	if before, ok := s.settings[key]; ok && before.value != value {
		now.overrides = before.line
	}
	s.settings[key] = now
}

// over returns a section that also has those settings of base that s lacks. base may be nil. It is
// not copied, because thousands of sections may share it.
func (s *section) over(base *section) *section {
	layer := s.flatten()
	layer.base = base
	return layer
}

// flatten returns a copy of s that holds the settings of its base itself.
func (s *section) flatten() *section {
	flat := &section{settings: map[string]setting{}}
	if s.base != nil {
		flat = s.base.flatten()
	}
	flat.line, flat.repeated = s.line, max(s.repeated, flat.repeated)
	maps.Copy(flat.settings, s.settings)
	return flat
}

// parseINI parses the INI dialect of the goconfig library, which rclone uses and which
// includes that of ossutil. The INI libraries are of no use here, because their errors quote the
// line instead of numbering it. normalize converts a key to its canonical spelling.
func (c *Config) parseINI(text string, normalize func(string) string) (map[string]*section, error) {
	sections := map[string]*section{}
	var current *section
	for i, line := range strings.Split(text, "\n") {
		line = trimBlanks(line)
		header := cutComment(line)
		separator := strings.IndexAny(line, "=:")
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case strings.Trim(line, "-") == "": // Before version 1.59, "rclone config show" prints these around a remote.
		case line[0] == '[' && strings.HasSuffix(header, "]"):
			current = open(sections, trimBlanks(header[1:len(header)-1]), i+1)
		case line[0] == '[' || separator < 1:
			return nil, c.errorAt(i+1, "expected [NAME] or KEY = VALUE, with the whole value on one line")
		case current == nil:
			return nil, c.errorAt(i+1, "a setting comes before the first [NAME] line")
		default:
			current.set(normalize(trimBlanks(line[:separator])), unquoteRaw(trimBlanks(line[separator+1:])), i+1)
		}
	}
	return sections, nil
}

// trimBlanks removes the white space and invisible characters that copying from a web page or
// joining files leaves around text.
func trimBlanks(text string) string {
	return strings.Trim(text, " \t\v\f\u00a0\u3000\u200b\ufeff")
}

// cutComment removes a comment that follows white space.
func cutComment(text string) string {
	for _, mark := range []string{" #", "\t#", " ;", "\t;"} {
		text, _, _ = strings.Cut(text, mark)
	}
	return trimBlanks(text)
}

// unquoteRaw removes the quotes in which goconfig encloses values with special characters, and
// anything after them.
func unquoteRaw(value string) string {
	for _, quote := range []string{`"""`, "`"} {
		rest, quoted := strings.CutPrefix(value, quote)
		if end := strings.LastIndex(rest, quote); quoted && end >= 0 {
			return rest[:end]
		}
	}
	return value
}
