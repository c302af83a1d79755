package page

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// checkRow shows one check of a remote, or all that were skipped for the same reason. Its texts are
// already translated.
type checkRow struct {
	Names               []string
	Status, Detail, Fix string
}

func checkRows(lang string, checks []client.RemoteCheck) (rows []checkRow) {
	for _, c := range checks {
		row := checkRow{
			Names: []string{c.Name}, Status: c.Status,
			Detail: checkText(lang, c.Detail, c.Message), Fix: checkText(lang, c.Fix, c.FixMessage),
		}
		same := slices.IndexFunc(rows, func(r checkRow) bool { return r.Status == row.Status && r.Detail == row.Detail })
		if c.Status == "skipped" && same >= 0 {
			rows[same].Names = append(rows[same].Names, c.Name)
		} else {
			rows = append(rows, row)
		}
	}
	return rows
}

// checkText translates the text of a check, and names the page's fields instead of a command's arguments.
// m may be nil.
func checkText(lang, text string, m *client.Message) string {
	if m == nil {
		return TranslateMessage(lang, text)
	}
	switch m.Code {
	case "probe.name_bucket":
		return say("enter a bucket").in(lang)
	case "probe.add_write":
		return say("turn on the test object to check this").in(lang)
	case "probe.no_object":
		return say("found no object to read; enter its key as the prefix, or turn on the test object").in(lang)
	case "probe.set_keys":
		return say("enter the remote's access key and secret key").in(lang)
	}
	text = TranslateMessage(lang, text, m)
	for _, part := range m.Args {
		if part != nil && part.Code != "" {
			text = strings.Replace(text, TranslateMessage(lang, part.Text, part), checkText(lang, part.Text, part), 1)
		}
	}
	return text
}
