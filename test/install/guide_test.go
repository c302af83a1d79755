//go:build integration

package install_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// patience limits every wait. It only ends a test that hangs.
const patience = 5 * time.Minute

var codeBlock = regexp.MustCompile("(?ms)^ *```(?:sh|yaml)\n(.*?)^ *```")

// examples returns the code blocks under a heading of the manual, up to the next heading. The
// Chinese page must have the same ones.
func examples(t *testing.T, page, heading string) []string {
	t.Helper()
	english, err := os.ReadFile(filepath.Join("../../docs", page))
	check(t, err)
	chinese, err := os.ReadFile(filepath.Join("../../docs/zh", page))
	check(t, err)
	_, section, _ := strings.Cut(string(english), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	blocks := codeBlocks(section)
	if len(blocks) == 0 {
		t.Fatalf("%s has no example under %q", page, heading)
	}
	for _, block := range blocks {
		if !slices.Contains(codeBlocks(string(chinese)), block) {
			t.Errorf("zh/%s lacks the example %q", page, block)
		}
	}
	return blocks
}

func codeBlocks(text string) (blocks []string) {
	for _, m := range codeBlock.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

// commands splits a code block into its command lines.
func commands(block string) []string {
	return strings.Split(strings.TrimSpace(strings.ReplaceAll(block, "\\\n", "")), "\n")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual(t *testing.T, what string, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
