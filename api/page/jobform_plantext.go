package page

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// The API returns the text of a plan in English, as package plantext formats it. A line that is not
// indented is the heading of the indented lines below it, whose cells are separated by planGap or more.
const planGap = "  "

var (
	planCell = lazyre.New(`( *)(\S+(?: \S+)*)`)
	// labeledRow matches a label that is followed by a figure, and the header of the table of buckets.
	labeledRow = lazyre.New(`^  \S+( \S+)*  +(\d|OBJECTS )`)
	// bucketRow matches a bucket's name with its two pairs of figures, and the note that follows them.
	bucketRow = lazyre.New(`^(  \S+(?: -> \S+)?(?: +(?:-|[\d,]+) +(?:-|[\d.]+ \w+)){2})(.*)`)
)

// translatePlan returns the text of a plan in Chinese.
func translatePlan(p *client.Plan) string {
	lines, heading := strings.Split(p.Text, "\n"), ""
	for i, line := range lines {
		if !strings.HasPrefix(line, planGap) {
			heading = line
		}
		at := endOfNames(heading, line)
		lines[i] = cmp.Or(translateLeftover(line, p.Leftovers), translateGuard(line, p.Guards),
			line[:at]+translateCells(line[at:], p.Messages))
	}
	return strings.Join(lines, "\n")
}

// translateLeftover returns "" unless the line describes a leftover. It omits the counts and buckets.
func translateLeftover(line string, list []client.Leftover) string {
	for i, e := range list {
		if strings.HasPrefix(line, planGap+e.What) && strings.HasSuffix(line, e.Reason+"; "+e.Remedy) {
			e = leftbehind.Translate(list[i:i+1], chinese)[0]
			return planGap + e.What + "：" + e.Reason + "；" + e.Remedy
		}
	}
	return ""
}

// translateGuard returns "" unless the line is the text or the remedy of a guard.
func translateGuard(line string, guards []client.Doubt) string {
	text := strings.TrimLeft(line, " ")
	for _, g := range guards {
		if text == g.Text || text == g.Remedy {
			return strings.TrimSuffix(line, text) + TranslateMessage(chinese, text, g.Message, g.RemedyMessage)
		}
	}
	return ""
}

// endOfNames returns the length of the start of a line that is the user's text, which is not translated.
func endOfNames(heading, line string) int {
	switch row := bucketRow.FindStringSubmatch(line); {
	case row != nil:
		return len(row[1])
	case line == heading, labeledRow.MatchString(line), strings.HasPrefix(line, planGap+"…"):
		return 0
	case strings.LastIndex(line, planGap) > 0: // a name and a reason, or a leftover's detail
		return strings.LastIndex(line, planGap)
	case strings.HasSuffix(heading, ":") && catalog.Plan.Lookup(heading) == "": // Names never follow a label.
		return len(line)
	}
	return 0
}

// translateCells translates the cells of a line, and keeps the columns aligned.
func translateCells(line string, coded []*client.Message) (translated string) {
	end := 0 // the column at which the English cell ends
	for i, cell := range planCell.FindAllStringSubmatch(line, -1) {
		gap, text := cell[1], translateCell(cell[2], coded)
		end += columns(cell[0])
		if i > 0 && gap != planGap { // The cell is aligned on the right.
			gap = strings.Repeat(" ", max(len(planGap), end-columns(translated+text)))
		}
		translated += gap + text
	}
	return translated
}

// translateCell translates a label, a sentence, or a note that follows the name of its bucket.
func translateCell(text string, coded []*client.Message) string {
	bucket, note, _ := strings.Cut(text, ": ")
	for _, m := range coded {
		if bucket == "bucket" && m.Text == note { // A job of one bucket does not name it.
			return catalog.Plan.Text(chinese, bucket) + "：" + TranslateMessage(chinese, note, m)
		}
		if m.Code == "plan.bucket" && len(m.Args) == 2 && m.Args[1].String() == note {
			return bucket + "：" + TranslateMessage(chinese, note, m.Args[1])
		}
	}
	return TranslateMessage(chinese, catalog.Plan.Text(chinese, text))
}

// columns returns the width of text. A Chinese character has three bytes, and takes two columns.
func columns(text string) int { return (len(text) + utf8.RuneCountInString(text)) / 2 }
