package urlformat

import (
	"errors"
	"slices"
	"strings"
)

// maxIgnored is the number of ignored options that a warning names.
const maxIgnored = 50

// aria2Options applies the indented lines that follow a URL in an input file of aria2
// (https://aria2.github.io/manual/en/html/aria2c.html#input-file).
type aria2Options struct {
	ignored  []string // the names of options; their values may be secrets
	absolute bool     // a name was an absolute path
}

// cutAria2Option splits a line that is an option.
func cutAria2Option(text string) (name, value string, ok bool) {
	const maxName = 40
	option := strings.TrimLeft(text, blanks)
	if len(option) == len(text) {
		return "", "", false
	}
	name, value, ok = strings.Cut(option, "=")
	name = strings.TrimRight(name, blanks)
	isName := name != "" && len(name) <= maxName && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
	return name, strings.Trim(value, blanks), ok && isName
}

func (a *aria2Options) apply(e *entry, name, value string) {
	switch name {
	case "out":
		e.key, e.rawKey = relativeName(value), false
		a.absolute = a.absolute || strings.HasPrefix(value, "/")
	case "dir":
		e.dir = value
		a.absolute = a.absolute || strings.HasPrefix(value, "/")
	case "checksum":
		a.applyChecksum(e, value)
	default:
		a.ignore(name)
	}
}

func (a *aria2Options) applyChecksum(e *entry, value string) {
	algorithm, digits, _ := strings.Cut(value, "=")
	algorithm = strings.ToLower(algorithm)
	length := 0
	switch algorithm {
	case "md5":
		length = 32
	case "sha-1":
		length = 40
	case "sha-256":
		length = 64
	case "sha-224", "sha-384", "sha-512", "adler32":
		a.ignore("checksum=" + algorithm)
		return
	}
	if length == 0 || len(digits) != length {
		e.problem = errors.New("invalid checksum option: expected md5, sha-1 or sha-256, an equals sign and hexadecimal digits")
	}
	e.digest = digits
}

func (a *aria2Options) ignore(name string) {
	if len(a.ignored) < maxIgnored && !slices.Contains(a.ignored, name) {
		a.ignored = append(a.ignored, name)
	}
}

func (a *aria2Options) warn(c *converter) {
	if len(a.ignored) > 0 {
		c.warnf("ignored these options of aria2: %s", strings.Join(a.ignored, ", "))
	}
	if a.absolute {
		c.warnf("absolute paths in dir= and out= are placed below the destination")
	}
}
