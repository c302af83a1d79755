//go:build integration

package applications

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	englishGuide = "../../docs/guides/leaving-minio.md"
	chineseGuide = "../../docs/zh/guides/leaving-minio.md"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// shellBlocks returns the commands below a heading of a page, up to the next heading. The heading ""
// selects the whole page.
func shellBlocks(t *testing.T, page, heading string) (blocks []string) {
	t.Helper()
	data, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	if heading != "" {
		_, rest, found := strings.Cut(text, "## "+heading+"\n")
		if !found {
			t.Fatalf("%s has no heading %q", page, heading)
		}
		text, _, _ = strings.Cut(rest, "\n##")
	}
	for _, match := range shellBlock.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

func TestChineseGuideHasTheTestedCommands(t *testing.T) {
	if diff := cmp.Diff(shellBlocks(t, englishGuide, ""), shellBlocks(t, chineseGuide, "")); diff != "" {
		t.Errorf("the guides have different commands (-English +Chinese):\n%s", diff)
	}
}
