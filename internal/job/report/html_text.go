package report

import (
	"maps"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// The languages of an HTML report.
const (
	English = "en"
	Chinese = catalog.Chinese
)

// Languages returns the languages of an HTML report.
func Languages() []string { return []string{English, Chinese} }

// phrase is a text in both languages. $1 to $9 stand for arguments, and {one|many} for the form that
// agrees with the first argument.
type phrase struct{ en, zh string }

// phraseOf adds the catalog's Chinese to an English text. The legacy pages use legacyPhrase, because
// their signatures cover the wording.
func phraseOf(english string) phrase { return phrase{english, catalog.Report.Text(Chinese, english)} }

var placeholder = lazyre.New(`\$[1-9]|\{([^{|}]*)\|([^{|}]*)\}`)

// in returns the phrase in a language. Each argument is a string, an int64 or a time.
func (p phrase) in(lang string, args ...any) string {
	text := p.en
	if lang == Chinese {
		text = p.zh
	}
	return placeholder.ReplaceAllStringFunc(text, func(match string) string {
		if n, err := strconv.Atoi(match[1:]); err == nil {
			return formatArgument(args[n-1])
		}
		forms := placeholder.FindStringSubmatch(match)
		if args[0] == int64(1) {
			return forms[1]
		}
		return forms[2]
	})
}

func formatArgument(arg any) string {
	switch arg := arg.(type) {
	case int64:
		return humanize.Comma(arg)
	case time.Time:
		return arg.UTC().Format("2006-01-02 15:04:05 MST")
	case string:
		return display.EscapeControls(arg)
	}
	return ""
}

// storedConcernTexts words the concerns that have no Text, by their Code. Its arguments are Count and the
// command that lists lost metadata.
var storedConcernTexts = func() map[string]phrase {
	texts := maps.Clone(legacyConcernTexts)
	texts[leftbehind.RiskPublicACL] = phraseOf(
		"$1 {bucket is|buckets are} public by an ACL, which was not copied. Anonymous requests fail at the destination.")
	return texts
}()
