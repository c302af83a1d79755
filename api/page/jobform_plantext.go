package page

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
)

// The API returns the text of a plan in English, as package plantext formats it. A line that is not
// indented is a sentence, and the heading of the indented lines below it.
var (
	leftoversHeading = regexp.MustCompile(`^(obstacles to the switch|not installed yet|what stays behind|not checked):`)
	// namesHeading introduces lines that have only the names of objects.
	namesHeading = regexp.MustCompile(`^[\d,]+ (objects?,|names? differ)`)
	// reasonsHeading introduces lines that have a name and a reason.
	reasonsHeading = regexp.MustCompile(`^[\d,]+ (objects?|buckets?) would `)

	// planCell matches the spaces before a cell, and the cell. Two spaces separate cells.
	planCell = regexp.MustCompile(`( *)(\S+(?: \S+)*)`)
	// bucketRow matches a row in the table of buckets: the name, which has no spaces, and two pairs of figures.
	bucketRow = regexp.MustCompile(`^(  \S+(?: -> \S+)?(?: +(?:-|[\d,]+) +(?:-|[\d.]+ \w+)){2})(.*)`)
)

const planGap = "  "

// translatePlan returns the text of a plan in Chinese. It omits what stays behind, which the page lists
// just above the text.
func translatePlan(text string, coded []*client.Message) string {
	var lines []string
	var heading string
	for line := range strings.SplitSeq(text, "\n") {
		if !strings.HasPrefix(line, planGap) {
			heading = line
		}
		if !leftoversHeading.MatchString(heading) {
			names, words := cutNames(heading, line)
			lines = append(lines, names+translateCells(words, coded))
		}
	}
	return strings.Join(lines, "\n")
}

// cutNames splits a line into the part that is the user's text, and the rest.
func cutNames(heading, line string) (names, words string) {
	switch {
	case line == heading, strings.HasPrefix(line, planGap+"… and "):
		return "", line
	case namesHeading.MatchString(heading):
		return line, ""
	case reasonsHeading.MatchString(heading):
		at := strings.LastIndex(line, planGap)
		return line[:at], line[at:]
	}
	if row := bucketRow.FindStringSubmatch(line); row != nil {
		return row[1], row[2]
	}
	return "", line
}

// translateCells translates the cells of a line, and keeps the columns aligned.
func translateCells(line string, coded []*client.Message) (translated string) {
	end := 0 // the column at which the English cell ends
	for i, cell := range planCell.FindAllStringSubmatch(line, -1) {
		gap, text := cell[1], translateCell(cell[2], coded)
		end += columns(cell[0])
		if i > 0 {
			room := end - columns(translated) - columns(text)
			gap = strings.Repeat(" ", max(len(planGap), room))
			if cell[1] == planGap { // The cell is aligned on the left.
				gap = planGap
			}
		}
		translated += gap + text
	}
	return translated
}

// translateCell translates a label, a sentence, or a note that follows the name of its bucket.
func translateCell(text string, coded []*client.Message) string {
	if label := catalog.Plan.Lookup(text); label != "" {
		return label
	}
	bucket, note, _ := strings.Cut(text, ": ")
	if bucket == "bucket" { // A job of one bucket does not name it.
		bucket = catalog.Plan.Lookup(bucket)
	}
	for _, m := range coded {
		if m.Code == "plan.bucket" && len(m.Args) == 2 {
			m = m.Args[1]
		}
		if m.String() == note {
			return bucket + "：" + TranslateMessage(chinese, note, m)
		}
	}
	return TranslateMessage(chinese, text)
}

// columns returns the width of text in a fixed-width font, in which Chinese takes two columns.
func columns(text string) (n int) {
	for _, r := range text {
		n++
		if unicode.Is(unicode.Han, r) || strings.ContainsRune("（）", r) {
			n++
		}
	}
	return n
}
