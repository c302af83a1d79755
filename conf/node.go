package conf

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// maxNodeFile is the maximum size of a node configuration file in bytes.
const maxNodeFile = 64 << 10

// NodeValue is the value of a flag in a node's configuration file.
type NodeValue struct {
	Text  string
	Place string // FILE:LINE:COLUMN
}

// ReadNode reads a node configuration file. The file is a YAML mapping from flag names, such as
// "peer-port" or "peer_port", to a value or a list. ReadNode returns the values in command-line
// form, with lists joined by commas.
func ReadNode(name string, flags []string) (map[string]NodeValue, error) {
	f, err := fsutil.OpenInput(name)
	if err != nil {
		return nil, fmt.Errorf("open configuration: %w", err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxNodeFile+1))
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	if len(data) > maxNodeFile {
		return nil, &Error{Origin: name, Problem: "configuration file is too large", Allowed: fmt.Sprintf("at most %d bytes", maxNodeFile)}
	}
	data = plainText(data)
	if onlyComments(string(data)) {
		return map[string]NodeValue{}, nil
	}
	root, err := readYAML(name, data)
	if err != nil {
		return nil, explainTypo(name, data, flags, err)
	}
	values := map[string]NodeValue{}
	for _, field := range root.fields {
		flag := strings.ReplaceAll(field.name, "_", "-")
		if !slices.Contains(flags, flag) {
			return nil, field.at.fail(field.name, &problem{"unknown key" + suggest.DidYouMean(flag, flags), strings.Join(flags, ", ")})
		}
		if _, twice := values[flag]; twice {
			return nil, field.at.fail(field.name, &problem{"duplicate key", ""})
		}
		text, bad := field.val.joined()
		if bad != nil {
			return nil, field.at.fail(field.name, bad)
		}
		values[flag] = NodeValue{text, fmt.Sprintf("%s:%d:%d", name, field.at.line, field.at.column)}
	}
	return values, nil
}

// onlyComments reports whether text contains only comments and blank lines.
func onlyComments(text string) bool {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			return false
		}
	}
	return true
}

// joined returns the value in command-line form, with list entries joined by commas.
func (v value) joined() (string, *problem) {
	const allowed = "a single value or a list"
	switch v.kind {
	case scalar:
		return v.text, nil
	case list:
		texts := make([]string, len(v.items))
		for i, item := range v.items {
			text, bad := item.scalar("single values")
			if bad != nil {
				return "", &problem{"an entry " + bad.what, bad.allowed}
			}
			texts[i] = text
		}
		return strings.Join(texts, ","), nil
	}
	return "", &problem{"is " + v.kind.String(), allowed}
}
