package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	englishDocs = "../docs"
	chineseDocs = "../docs/zh"

	englishIndex = englishDocs + "/README.md"
	chineseIndex = chineseDocs + "/index.md" // README.md there translates the project's README
)

// manualPages returns the paths of the user manual's pages, relative to dir. It omits the
// developer pages, the translation, the index and the README.
func manualPages(t *testing.T, dir string) []string {
	t.Helper()
	var pages []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") && !withinAny(path, "dev", "zh", "README.md", "index.md") {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil || len(pages) == 0 {
		t.Fatalf("found %d pages in %s, error %v; want at least one page", len(pages), dir, err)
	}
	return pages
}

func TestChineseManualMatchesTheEnglishOne(t *testing.T) {
	pages := manualPages(t, englishDocs)
	if diff := cmp.Diff(pages, manualPages(t, chineseDocs)); diff != "" {
		t.Fatalf("the manuals have different pages (-English +Chinese):\n%s", diff)
	}
	translations := map[string]string{"../README.md": filepath.Join(chineseDocs, "README.md"), englishIndex: chineseIndex}
	for _, page := range pages {
		translations[filepath.Join(englishDocs, page)] = filepath.Join(chineseDocs, page)
	}
	for english, chinese := range translations {
		got, want := len(anchors(prose(t, chinese))), len(anchors(prose(t, english)))
		if got != want {
			t.Errorf("%s has %d headings, want %d as in %s", chinese, got, want, english)
		}
	}
}

// The reference and the stores have indexes of their own, which keeps the manual's index short.
func TestIndexesLinkToEveryPage(t *testing.T) {
	for _, top := range []string{englishIndex, chineseIndex} {
		for _, page := range manualPages(t, englishDocs) {
			index, target := top, page
			dir, name := filepath.Split(page)
			if withinAny(page, "reference", "stores") && name != "README.md" {
				index, target = filepath.Join(filepath.Dir(top), dir, "README.md"), name
			}
			if !strings.Contains(prose(t, index), "]("+target+")") {
				t.Errorf("%s has no link to %s", index, target)
			}
		}
	}
}

var codeSpan = regexp.MustCompile("`([^`]+)`")

// quotedMessages returns the code spans in the headings of a page.
func quotedMessages(t *testing.T, page string) []string {
	t.Helper()
	var messages []string
	for _, title := range heading.FindAllString(prose(t, page), -1) {
		for _, m := range codeSpan.FindAllStringSubmatch(title, -1) {
			messages = append(messages, m[1])
		}
	}
	return messages
}

// joinedLiteral returns the value of a string literal or of a concatenation. Operands that are not
// literals are replaced with a NUL byte.
func joinedLiteral(node ast.Node) string {
	switch n := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(n.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if n.Op == token.ADD {
			return joinedLiteral(n.X) + joinedLiteral(n.Y)
		}
	}
	return "\x00"
}

// productStrings returns the strings in the Go files of the product, excluding tests and tools.
func productStrings(t *testing.T) []string {
	t.Helper()
	var all []string
	for _, p := range packages(t) {
		if withinAny(p.name(), "test", "tools") || strings.HasSuffix(p.name(), "test") {
			continue
		}
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(file) {
				if text := joinedLiteral(node); len(text) > 1 {
					all = append(all, text)
				}
			}
		}
	}
	return all
}

// TestTroubleshootingQuotesRealMessages checks the messages in the page's headings against the
// source. An ellipsis in a message matches any text within the same string.
func TestTroubleshootingQuotesRealMessages(t *testing.T) {
	messages := quotedMessages(t, filepath.Join(englishDocs, "troubleshooting.md"))
	if len(messages) == 0 {
		t.Fatal("the headings of troubleshooting.md quote no messages")
	}
	chinese := quotedMessages(t, filepath.Join(chineseDocs, "troubleshooting.md"))
	if diff := cmp.Diff(messages, chinese); diff != "" {
		t.Errorf("the pages quote different messages (-English +Chinese):\n%s", diff)
	}
	texts := productStrings(t)
	for _, message := range messages {
		pattern := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(message), "…", ".+"))
		if !slices.ContainsFunc(texts, pattern.MatchString) {
			t.Errorf("troubleshooting.md quotes %q, which no string in the product contains", message)
		}
	}
}
