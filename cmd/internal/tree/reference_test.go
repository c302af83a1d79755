package tree_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/golden"
)

const (
	docsDir     = "../../../docs"
	beginMarker = "<!-- Generated from the code by `make docs`. Do not edit. -->\n"
	endMarker   = "<!-- End of generated text. -->\n"
)

// TestReferenceMatchesTheCode generates the manual's reference pages from the code, and fails if the
// committed pages differ. Run "make docs" to update them.
//
// Each page has a handwritten introduction, followed by generated text between two markers. The
// Chinese pages take their sentences from help.tsv, so a changed help text needs a new translation.
func TestReferenceMatchesTheCode(t *testing.T) {
	chinese := loadTranslations(t, "../../../internal/leaf/catalog/zh/help.tsv")
	for name, generate := range map[string]func(*testing.T, *page){
		"commands.md":           writeCommands,
		"other-tools.md":        writeOtherTools,
		"job-file.md":           writeJobKeys,
		"node-configuration.md": writeNodeConfiguration,
		"cluster-settings.md":   writeClusterSettings,
		"exit-codes.md":         writeExitCodes,
		"metrics.md":            writeMetrics,
	} {
		for dir, translate := range map[string]func(string) string{
			"reference":    func(text string) string { return text },
			"zh/reference": chinese.translate,
		} {
			p := &page{translate: translate}
			generate(t, p)
			checkPage(t, filepath.Join(docsDir, dir, name), p.String())
		}
	}
	for _, text := range slices.Sorted(maps.Keys(chinese.used)) {
		if chinese.texts[text] == "" {
			t.Errorf("internal/leaf/catalog/zh/help.tsv has no translation of:\n%s", text)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(chinese.texts)) {
		if !chinese.used[text] {
			t.Errorf("internal/leaf/catalog/zh/help.tsv translates text that no longer exists:\n%s", text)
		}
	}
}

// checkPage compares the text between a page's markers with want. With -update, it replaces it.
func checkPage(t *testing.T, path, want string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, hasBegin := strings.Cut(string(data), beginMarker)
	got, after, hasEnd := strings.Cut(rest, endMarker)
	if !hasBegin || !hasEnd {
		t.Fatalf("%s lacks the markers %q and %q", path, beginMarker, endMarker)
	}
	want = "\n" + want
	if golden.Updating() {
		if err := os.WriteFile(path, []byte(before+beginMarker+want+endMarker+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(strings.Split(want, "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("%s is out of date; run make docs (-code +page):\n%s", path, diff)
	}
}

// translations maps English text to another language, and records which texts were looked up.
type translations struct {
	texts map[string]string
	used  map[string]bool
}

// loadTranslations reads lines of the form ENGLISH TAB TRANSLATION, in which \n is a line break.
func loadTranslations(t *testing.T, path string) translations {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	tr := translations{texts: map[string]string{}, used: map[string]bool{}}
	for line := range strings.Lines(string(data)) {
		english, translated, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		tr.texts[english] = strings.ReplaceAll(translated, `\n`, "\n")
	}
	return tr
}

func (tr translations) translate(text string) string {
	key := strings.ReplaceAll(text, "\n", `\n`)
	tr.used[key] = true
	return tr.texts[key]
}
