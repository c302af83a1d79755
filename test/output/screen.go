package output

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	erasure = regexp.MustCompile(`^\x1b\[(\d+)A\x1b\[J`)
	colors  = regexp.MustCompile(`\x1b\[[\d;]*m|\r`)
)

// Screen returns the text that remains on a terminal, without colors and erased progress bars.
func Screen(written string) string {
	var lines []string
	for line := range strings.Lines(colors.ReplaceAllString(written, "")) {
		if m := erasure.FindStringSubmatch(line); m != nil {
			n, _ := strconv.Atoi(m[1])
			lines, line = lines[:max(0, len(lines)-n)], line[len(m[0]):]
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "")
}
