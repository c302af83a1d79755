package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock   = regexp.MustCompile("(?s)```.*?```")
	link        = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

// prose returns a Markdown page without its code blocks.
func prose(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	return codeBlock.ReplaceAllString(string(text), "")
}

// anchors returns the anchors that GitHub gives to the headings of a page.
func anchors(text string) (all []string) {
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}

func TestLinksInDocsResolve(t *testing.T) {
	parsed := map[string][]string{}
	anchorsOf := func(page string) []string {
		if _, ok := parsed[page]; !ok {
			parsed[page] = anchors(prose(t, page))
		}
		return parsed[page]
	}
	for _, pattern := range []string{"../*.md", "../*/*.md", "../docs/*/*.md", "../docs/*/*/*.md"} {
		pages, _ := filepath.Glob(pattern)
		if len(pages) == 0 {
			t.Errorf("no page matches %s", pattern)
		}
		for _, page := range pages {
			for _, m := range link.FindAllStringSubmatch(prose(t, page), -1) {
				if strings.Contains(m[1], "://") {
					continue
				}
				file, anchor, _ := strings.Cut(m[1], "#")
				target := page
				if file != "" {
					target = filepath.Join(filepath.Dir(page), file)
				}
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s links to %s: no such file", page, m[1])
				} else if anchor != "" && !slices.Contains(anchorsOf(target), anchor) {
					t.Errorf("%s links to %s: no such heading", page, m[1])
				}
			}
		}
	}
}

// sourcePath matches the name of a Go file in backquotes, with at least one directory.
var sourcePath = regexp.MustCompile("`([\\w/]+/\\w+\\.go)`")

func TestSourceFilesInDocsExist(t *testing.T) {
	for _, pattern := range []string{"../*.md", "../*/*.md", "../*/*/*.md"} {
		pages, _ := filepath.Glob(pattern)
		for _, page := range pages {
			if withinAny(page, "../bin", "../docs/dev/adr") {
				continue // These name the files of other projects.
			}
			for _, m := range sourcePath.FindAllStringSubmatch(prose(t, page), -1) {
				_, fromRoot := os.Stat(filepath.Join("..", m[1]))
				_, fromPage := os.Stat(filepath.Join(filepath.Dir(page), m[1]))
				if fromRoot != nil && fromPage != nil {
					t.Errorf("%s names %s: no such file", page, m[1])
				}
			}
		}
	}
}

func TestArchitectureNamesEveryDirectory(t *testing.T) {
	text := readText(t, "../ARCHITECTURE.md")
	for _, p := range packages(t) {
		if top, _, _ := strings.Cut(p.name(), "/"); !strings.Contains(text, "`"+top+"`") {
			t.Fatalf("ARCHITECTURE.md does not name the directory %s", top)
		}
	}
}

func TestCodeMapNamesEveryPackage(t *testing.T) {
	text := prose(t, "../docs/dev/code-map.md")
	for _, p := range packages(t) {
		name := p.name()
		private := strings.Contains(name, "/internal/") && !within(name, "cmd")
		if len(p.GoFiles) == 0 || private || withinAny(name, "test", "tools") || strings.HasSuffix(name, "test") {
			continue
		}
		if !strings.Contains(text, "`"+name+"`") && !strings.Contains(text, "`"+filepath.Base(name)+"`") {
			t.Errorf("docs/dev/code-map.md does not name the package %s", name)
		}
	}
}
