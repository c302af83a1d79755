package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var htmlComment = regexp.MustCompile(`(?s)<!--.*?-->`)

// olderReleases returns a pattern that matches the version of every release in the changelog, except
// the latest one. It does not match a part of an IP address.
func olderReleases(t *testing.T) *regexp.Regexp {
	t.Helper()
	var versions []string
	for _, m := range regexp.MustCompile(`(?m)^## (\d\S+)`).FindAllStringSubmatch(readText(t, "../CHANGELOG.md"), -1) {
		versions = append(versions, regexp.QuoteMeta(m[1]))
	}
	if len(versions) < 2 {
		t.Fatalf("CHANGELOG.md has the sections %q, want at least two", versions)
	}
	return regexp.MustCompile(`(?:^|[^\d.])(` + strings.Join(versions[1:], "|") + `)(?:\.?[^\d.]|$)`)
}

// TestManualIsWrittenForUsers checks that text for developers and for users of older releases stays
// on the pages that are meant for it.
func TestManualIsWrittenForUsers(t *testing.T) {
	const upgradeNotes = "reference/upgrade-notes.md"
	rules := []struct {
		what    string
		pattern *regexp.Regexp
		allowed []string // pages and directories
	}{
		{"a command for developers", regexp.MustCompile(`\bgo test\b`), nil},
		{"an older release", olderReleases(t), []string{upgradeNotes}},
		{
			"the behavior at an older feature level", regexp.MustCompile(`(?:feature\s+level|功能级别)(?:\]\(\S+\))?(?:不?低于)?\s+\d`),
			// The last two pages describe stored data, which outlives the release that wrote it.
			[]string{upgradeNotes, "reference/report-format.md", "reference/snapshots.md"},
		},
		{
			"an older spelling", regexp.MustCompile(`\bbrigade import\b|--follow\b|--settle\b|--jobID\b`),
			[]string{"reference", "guides/from-ossimport-and-osstransfer.md"},
		},
	}
	for _, page := range append(manualPages(t, englishDocs), "README.md") {
		paths := []string{filepath.Join(englishDocs, page), filepath.Join(chineseDocs, page)}
		if page == "README.md" {
			paths = append(paths, "../README.md")
		}
		for _, path := range paths {
			text := htmlComment.ReplaceAllString(readText(t, path), "")
			for _, rule := range rules {
				if found := rule.pattern.FindString(text); found != "" && !withinAny(page, rule.allowed...) {
					t.Errorf("%s mentions %s, %q; want that only in %v", path, rule.what, found, rule.allowed)
				}
			}
		}
	}
}

const chineseGlossary = chineseDocs + "/glossary.md"

// chineseTerm is a row of the last table in the Chinese glossary.
type chineseTerm struct {
	english, chinese string
	variants         []string // words that must not be used for the concept
	exceptions       []string // words that contain a variant, but mean something else
}

func chineseTerms(t *testing.T) []chineseTerm {
	t.Helper()
	words := func(cell string) []string {
		return strings.FieldsFunc(cell, func(r rune) bool { return r == '、' || r == ' ' })
	}
	row := regexp.MustCompile(`(?m)^\| ([a-z ]+) \| (\S+) \|([^|]+)\|([^|]+)\|$`)
	var terms []chineseTerm
	for _, m := range row.FindAllStringSubmatch(readText(t, chineseGlossary), -1) {
		terms = append(terms, chineseTerm{m[1], m[2], words(m[3]), words(m[4])})
	}
	if len(terms) == 0 {
		t.Fatalf("%s has no table of terms", chineseGlossary)
	}
	return terms
}

var (
	lineBreak = regexp.MustCompile(`\n *`)
	// identifier matches a name such as no-leader or brigade_raft_leader, which is never translated.
	identifier = regexp.MustCompile(`\w+([-_.]\w+)+`)
)

// checkVariants reports the variants of the glossary's terms in a Chinese text.
func checkVariants(t *testing.T, terms []chineseTerm, where, text string) {
	t.Helper()
	text = lineBreak.ReplaceAllString(text, "")
	for _, markup := range []*regexp.Regexp{htmlComment, codeSpan, link, identifier} {
		text = markup.ReplaceAllString(text, " ")
	}
	for _, term := range terms {
		rest := text
		for _, exception := range term.exceptions {
			rest = strings.ReplaceAll(rest, exception, " ")
		}
		for _, variant := range term.variants {
			if strings.Contains(rest, variant) {
				t.Errorf("%s uses %s, want %s for %q; see %s", where, variant, term.chinese, term.english, chineseGlossary)
			}
		}
	}
}

func TestChineseManualUsesTheGlossarysTerms(t *testing.T) {
	terms := chineseTerms(t)
	for _, page := range append(manualPages(t, chineseDocs), "README.md", "index.md") {
		if page != "glossary.md" {
			checkVariants(t, terms, "docs/zh/"+page, prose(t, filepath.Join(chineseDocs, page)))
		}
	}
}

// translationTables returns the paths of the catalog's files.
func translationTables(t *testing.T) []string {
	t.Helper()
	tables, err := filepath.Glob("../internal/leaf/catalog/zh/*.tsv")
	if err != nil || len(tables) == 0 {
		t.Fatalf("found no translation table (error: %v)", err)
	}
	return tables
}

func TestTranslationsUseTheGlossarysTerms(t *testing.T) {
	terms := chineseTerms(t)
	for _, table := range translationTables(t) {
		for line := range strings.Lines(readText(t, table)) {
			english, chinese, _ := strings.Cut(line, "\t")
			where := table + ": the translation of " + strings.TrimSpace(english)
			checkVariants(t, terms, where, chinese)

			// A label that consists of a term must use the glossary's word, and not merely avoid its variants.
			label := strings.ToLower(english)
			i := slices.IndexFunc(terms, func(term chineseTerm) bool { return label == term.english || label == term.english+"s" })
			if i >= 0 && !strings.Contains(chinese, terms[i].chinese) {
				t.Errorf("%s is %q, want %s", where, strings.TrimSpace(chinese), terms[i].chinese)
			}
		}
	}
}
