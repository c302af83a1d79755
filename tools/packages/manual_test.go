package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/goccy/go-yaml"
)

func TestLinksInTheArchiveResolve(t *testing.T) {
	m, program := newMaker(t)
	entries, err := m.entries("brigade", program)
	must(t, err)
	installed := fstest.MapFS{}
	for _, e := range entries {
		installed[e.name] = &fstest.MapFile{Data: e.content}
	}
	checkLinks(t, installed, "brigade")
}

func TestLinksInThePackagesResolve(t *testing.T) {
	const top = "usr/share/doc/brigade"
	m, program := newMaker(t)
	stage, err := m.stage(program)
	must(t, err)
	text, err := os.ReadFile("deploy/packages/nfpm.yaml")
	must(t, err)
	var config struct{ Contents []struct{ Src, Dst string } }
	must(t, yaml.Unmarshal(text, &config))

	installed := fstest.MapFS{}
	for _, c := range config.Contents {
		if !strings.HasPrefix(c.Dst, "/"+top) {
			continue
		}
		src := filepath.Clean(strings.ReplaceAll(c.Src, "${STAGE}", stage))
		must(t, filepath.WalkDir(src, func(name string, file fs.DirEntry, err error) error {
			if err != nil || file.IsDir() {
				return err
			}
			content, err := os.ReadFile(name)
			installed[path.Join(c.Dst[1:], filepath.ToSlash(strings.TrimPrefix(name, src)))] = &fstest.MapFile{Data: content}
			return err
		}))
	}
	checkLinks(t, installed, top)
}

// A link to a directory installs everything below it.
func TestManualHasFewSourceFiles(t *testing.T) {
	const maxFiles = 20
	t.Chdir("../..")
	entries, err := manual()
	must(t, err)
	var sources []string
	for _, e := range entries {
		if path.Ext(e.name) == ".go" {
			sources = append(sources, e.name)
		}
	}
	if len(sources) > maxFiles {
		t.Errorf("manual() has the Go files %q, want at most %d; link to a file instead of its directory", sources, maxFiles)
	}
}

// newMaker changes to the root of the checkout, and returns a maker with an empty file as its program.
func newMaker(t *testing.T) (m *maker, program string) {
	t.Helper()
	t.Chdir("../..")
	m = &maker{work: t.TempDir()}
	for _, dir := range []string{"man", "completion", "linux-amd64"} {
		must(t, os.Mkdir(filepath.Join(m.work, dir), 0o755))
	}
	program = filepath.Join(m.work, "linux-amd64", "brigade")
	must(t, os.WriteFile(program, nil, 0o644))
	return m, program
}

var (
	fenced = regexp.MustCompile("(?s)```.*?```")
	// anyLink matches inline links and images, link definitions, and the attributes of HTML.
	anyLink     = regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]]+\]: |\b(?:src|href)=")([^)"\s]+)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

// checkLinks checks the relative links and the anchors in every page of a manual that is installed in
// the directory top.
func checkLinks(t *testing.T, installed fstest.MapFS, top string) {
	t.Helper()
	for _, name := range []string{"README.md", "CHANGELOG.md", "LICENSE", "docs/README.md", "docs/zh/index.md"} {
		if installed[path.Join(top, name)] == nil {
			t.Errorf("%s lacks %s", top, name)
		}
	}
	pages, anchors := map[string]string{}, map[string]bool{}
	for name, file := range installed {
		if path.Ext(name) != ".md" {
			continue
		}
		pages[name] = fenced.ReplaceAllString(string(file.Data), "")
		for _, m := range heading.FindAllStringSubmatch(pages[name], -1) {
			anchors[name+"#"+strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")] = true
		}
	}
	for page, text := range pages {
		for _, m := range anyLink.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = path.Join(path.Dir(page), file)
			}
			if _, err := fs.Stat(installed, target); err != nil {
				t.Errorf("%s links to %s: no such file", page, m[1])
			} else if anchor != "" && !anchors[target+"#"+anchor] {
				t.Errorf("%s links to %s: no such heading", page, m[1])
			}
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
