package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	codeMap       = "docs/dev/code-map.md"
	safetyHeading = "## Safety code"
)

// quotedPath matches a directory with a trailing slash, or a Go file, in backquotes.
var quotedPath = regexp.MustCompile("`([\\w/]+(?:/|\\.go))`")

// safetyFiles returns the files in the code map's table of safety code. Each file is in the directory
// that the table named last.
func safetyFiles(root string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(root, codeMap))
	if err != nil {
		return nil, err
	}
	_, section, found := strings.Cut(string(text), safetyHeading+"\n")
	if !found {
		return nil, fmt.Errorf("%s has no heading %q", codeMap, safetyHeading)
	}
	_, table, _ := strings.Cut(section, "\n|")
	table, _, _ = strings.Cut(table, "\n\n")

	var files []string
	var dir string
	for _, match := range quotedPath.FindAllStringSubmatch(table, -1) {
		if path := match[1]; strings.HasSuffix(path, "/") {
			dir = path
		} else {
			files = append(files, filepath.Join(root, dir, path))
		}
	}
	slices.Sort(files)
	return slices.Compact(files), nil
}
