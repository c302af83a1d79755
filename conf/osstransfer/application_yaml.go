package osstransfer

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

var (
	// yamlLine captures the indentation, the key and the value of a line.
	yamlLine = lazyre.New(`^(\s*)([A-Za-z][\w.-]*)\s*:(.*)$`)
	// yamlValue captures a value without its comment.
	yamlValue = lazyre.New(`^(\s*"[^"]*"|\s*'[^']*'|.*?)(?:\s+#.*)?$`)
)

// flatten rewrites the YAML of application.yml for conf.ReadPairs, and keeps the line numbers. It
// joins nested keys with dots, as Spring does, and removes comments. A YAML parser would reject
// lines that the manual's own examples have, such as "des.endpoint :https://…".
func flatten(data []byte) []byte {
	type section struct {
		indent int
		prefix string
	}
	var open []section
	lines := strings.Split(string(fsutil.Text(data)), "\n")
	for i, line := range lines {
		line = strings.TrimRight(line, " \t\r")
		if line == "---" {
			lines[i] = ""
		}
		m := yamlLine.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		indent, key, value := len(m[1]), m[2], strings.TrimSpace(yamlValue.FindStringSubmatch(m[3])[1])
		open = slices.DeleteFunc(open, func(s section) bool { return s.indent >= indent })
		if len(open) > 0 {
			key = open[len(open)-1].prefix + key
		}
		if value == "~" || value == "null" {
			value = ""
		}
		lines[i] = key + ": " + value
		if value == "" && isSection(key) {
			open, lines[i] = append(open, section{indent, key + "."}), ""
		}
	}
	return []byte(strings.Join(lines, "\n"))
}

// isSection reports whether a name, such as "src", is the start of dotted keys.
func isSection(name string) bool {
	return slices.ContainsFunc(ApplicationKeys(), func(k conf.OldKey) bool { return strings.HasPrefix(k.Name, name+".") })
}
