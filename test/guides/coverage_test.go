//go:build integration && linux

package guides_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// testedElsewhere lists the guides that need more than this package offers, with the test that runs
// all of their commands in order and compares the two languages.
var testedElsewhere = map[string]struct{ dir, test string }{
	"cluster-setup.md": {"../cluster", "TestSetupGuide"}, // test/deploy runs the command that needs SSH
	"kubernetes.md":    {"../install", "TestKubernetesGuide"},
	"leaving-minio.md": {"../applications", "TestDestinations"},
	"switch-live.md":   {"../gate", "TestGuide"},
}

func TestEveryGuideIsFollowed(t *testing.T) {
	here := testSources(t, ".")
	pages, err := os.ReadDir(englishGuides)
	must(t, err)
	for _, entry := range pages {
		page := entry.Name()
		_, listed := testedElsewhere[page]
		followed := listed || strings.Contains(here, `newReader(t, "`+page+`")`)
		if !followed && len(readCommands(t, englishGuides, page)) > 0 {
			t.Errorf("no test runs the commands of %s; add one that calls newReader", page)
		}
	}
	for page, other := range testedElsewhere {
		sources := testSources(t, other.dir)
		if !strings.Contains(sources, "func "+other.test+"(") || !strings.Contains(sources, "guides/"+page) {
			t.Errorf("%s lacks %s or does not read %s, want both", other.dir, other.test, page)
		}
	}
}

// testSources returns the text of a directory's test files.
func testSources(t *testing.T, dir string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	must(t, err)
	var all strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		all.Write(text)
	}
	return all.String()
}
