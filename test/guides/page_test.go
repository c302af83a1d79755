//go:build integration && linux

package guides_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	englishGuides = "../../docs/guides"
	chineseGuides = "../../docs/zh/guides"
)

var (
	fencedBlock = regexp.MustCompile("(?ms)^( *)```(\\w*)\n(.*?)^ *```$")
	comment     = regexp.MustCompile(`(^|\s+)# .*`)
)

// block is a fenced block of a page, without the indentation that it has in a list.
type block struct{ language, text string }

func readBlocks(t *testing.T, dir, page string) (blocks []block) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, page))
	must(t, err)
	for _, m := range fencedBlock.FindAllStringSubmatch(string(text), -1) {
		unindented := strings.ReplaceAll("\n"+m[3], "\n"+m[1], "\n")
		blocks = append(blocks, block{language: m[2], text: unindented[1:]})
	}
	return blocks
}

// readCommands returns the commands of a page's sh blocks, without their comments.
func readCommands(t *testing.T, dir, page string) (commands []string) {
	t.Helper()
	for _, b := range readBlocks(t, dir, page) {
		if b.language != "sh" {
			continue
		}
		command := ""
		for line := range strings.Lines(b.text) {
			command += comment.ReplaceAllString(line, "")
			if strings.TrimSpace(command) == "" {
				command = ""
			} else if isComplete(command) {
				commands, command = append(commands, strings.TrimSpace(command)), ""
			}
		}
		if command != "" {
			t.Fatalf("%s has an incomplete command: %s", page, command)
		}
	}
	return commands
}

// isComplete reports whether bash would run the text without asking for another line. Bash only
// warns about a here-document that has not ended.
func isComplete(command string) bool {
	warnings, err := exec.Command("bash", "-n", "-c", command).CombinedOutput()
	return err == nil && len(warnings) == 0 && !strings.HasSuffix(command, "\\\n")
}
