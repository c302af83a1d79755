package main

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// manualRoots are the manual, which the program's messages refer to, and the files that its commands use.
var manualRoots = []string{
	"README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE", "docs",
	"deploy/file-server.conf", "deploy/grafana", "deploy/haproxy", "deploy/helm", "deploy/prometheus", "deploy/kubernetes.yaml", "deploy/node.yaml",
}

var (
	codeBlock = regexp.MustCompile("(?s)```.*?```")
	// relativeLink matches the path in a Markdown link or image. A URL does not match, because of its colon.
	relativeLink = regexp.MustCompile(`\]\(([^)\s#:]+)[)#]`)
)

// manual reads manualRoots and every file that their pages link to, directly or through other pages. The
// files keep their paths in the checkout, so that the links work offline. The entries are sorted by name.
func manual() ([]entry, error) {
	checkout, files := os.DirFS("."), map[string]entry{}
	pending := slices.Clone(manualRoots)
	add := func(name string, file fs.DirEntry, err error) error {
		if _, seen := files[name]; err != nil || seen || file.IsDir() {
			return err
		}
		content, err := fs.ReadFile(checkout, name)
		files[name] = entry{name: name, mode: 0o644, content: content}
		pending = append(pending, linkedPaths(name, string(content))...)
		return err
	}
	for i := 0; i < len(pending); i++ {
		if err := fs.WalkDir(checkout, pending[i], add); err != nil {
			return nil, fmt.Errorf("read the manual and the files that it links to: %w", err)
		}
	}
	return slices.SortedFunc(maps.Values(files), func(a, b entry) int { return strings.Compare(a.name, b.name) }), nil
}

// linkedPaths returns the files and directories that a Markdown page links to, and nil for another file.
func linkedPaths(name, text string) (paths []string) {
	if path.Ext(name) != ".md" {
		return nil
	}
	for _, m := range relativeLink.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		paths = append(paths, path.Join(path.Dir(name), m[1]))
	}
	return paths
}

// stageManual writes the files of the manual to a directory.
func stageManual(dir string) error {
	entries, err := manual()
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := filepath.Join(dir, e.name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, e.content, 0o644); err != nil {
			return err
		}
	}
	return nil
}
