package urlformat

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// cutForm describes a list of ossimport or osstransfer, in which the key is the end of the URL.
type cutForm struct {
	prefix string // the text before the key
	length int    // the number of characters before the key
	// The 1-based columns that hold the start of the URL and its remainder, which is the key.
	startColumn, restColumn int
}

func (f cutForm) read(c *converter) error {
	for l := range c.lines.all() {
		e := entry{number: l.number, kind: kindOf(l), problem: l.problem, rawKey: true}
		if e.isUsable() {
			e.url, e.key, e.problem = f.split(strings.Trim(l.text, blanks))
		}
		if err := c.emit(&e); err != nil {
			return err
		}
	}
	return nil
}

// split returns the URL and the key in a line.
func (f cutForm) split(text string) (address, key string, err error) {
	if f.startColumn > 0 {
		return f.join(text)
	}
	// The URL may be followed by a size and, in a list of failures, a reason. The size is ignored,
	// because the other tool writes 1 if it is unknown.
	address, _, _ = strings.Cut(text, "\t")
	address = strings.Trim(address, blanks)
	if f.length > 0 {
		characters := []rune(withoutQuery(address)) // No part of a signature may become a key.
		key = keyOfEnd(string(characters[min(f.length, len(characters)):]))
		if key == "" {
			return address, "", fmt.Errorf("the key is empty after removing %d characters", f.length)
		}
		return address, key, nil
	}
	end, ok := strings.CutPrefix(address, f.prefix)
	key = keyOfEnd(withoutQuery(end))
	switch {
	case !ok:
		return address, "", errors.New("the line does not begin with the prefix in the cut option")
	case key == "":
		return address, "", errors.New("the key is empty after removing the prefix in the cut option")
	}
	return address, key, nil
}

// join builds a URL from two columns.
func (f cutForm) join(text string) (address, key string, err error) {
	between := blanks
	if strings.Contains(text, "\t") {
		between = "\t" // Spaces are then part of the names.
	}
	columns := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(between, r) })
	if needed := max(f.startColumn, f.restColumn); len(columns) < needed {
		return "", "", fmt.Errorf("too few whitespace-separated columns: found %d, need %d", len(columns), needed)
	}
	start, rest := columns[f.startColumn-1], columns[f.restColumn-1]
	if !strings.Contains(start, "://") {
		start = "http://" + start
	}
	path, _, _ := strings.Cut(rest, "?")
	if _, err := url.PathUnescape(path); err != nil { // The column is a literal name.
		rest = strings.ReplaceAll(rest, "%", "%25")
	}
	address, key = start+strings.ReplaceAll(rest, "#", "%23"), keyOfEnd(path)
	if key == "" {
		return address, "", errors.New("the key column contains only a slash or a query string")
	}
	return address, key, nil
}

// keyOfEnd derives a key from the end of a URL's path.
func keyOfEnd(path string) string {
	if plain, err := url.PathUnescape(path); err == nil {
		path = plain
	}
	return strings.TrimLeft(path, "/")
}
