package page

import (
	"encoding/base64"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"
	"golang.org/x/text/language"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
)

// escapeUnprintable escapes characters that are invisible or affect the surrounding text: control
// characters, bidirectional marks and invalid UTF-8.
func escapeUnprintable(text string) string {
	hidden := func(r rune) bool { return !unicode.IsPrint(r) }
	if utf8.ValidString(text) && strings.IndexFunc(text, hidden) < 0 {
		return text
	}
	var b strings.Builder
	for i, r := range text {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)):
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\t':
			b.WriteString(`\t`)
		case hidden(r):
			fmt.Fprintf(&b, `\u{%x}`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

const maxNameRunes = 120 // maximum characters shown of a name

// abbreviate shortens a long name by removing its middle, because the ends are more informative.
func abbreviate(text string) string {
	text = escapeUnprintable(text)
	runes := []rune(text)
	if len(runes) <= maxNameRunes {
		return text
	}
	return string(runes[:maxNameRunes/2]) + " … " + string(runes[len(runes)-maxNameRunes/2:])
}

const maxReasonRunes = 600 // maximum characters shown of a reason

// truncateReason escapes a failure reason and truncates it to maxReasonRunes.
func truncateReason(text string) string {
	runes := []rune(escapeUnprintable(text))
	if len(runes) <= maxReasonRunes {
		return string(runes)
	}
	return string(runes[:maxReasonRunes]) + " …"
}

func formatBytes(n int64) string { return humanize.Bytes(uint64(max(0, n))) }

// formatCount formats a number with thousands separators. Floats below 10 keep one decimal.
func formatCount(n any) string {
	switch n := n.(type) {
	case int64:
		return humanize.Comma(n)
	case int:
		return humanize.Comma(int64(n))
	case float64:
		if n >= 10 {
			return humanize.Comma(int64(n))
		}
		return humanize.FtoaWithDigits(n, 1)
	}
	return fmt.Sprint(n)
}

// formatDuration formats a duration in the given language, using at most two units.
func formatDuration(lang string, seconds int64) string {
	minutes, hours := seconds/60, seconds/3600
	switch {
	case seconds < 60:
		return translate(lang, "%d s", max(0, seconds))
	case minutes < 60:
		return translate(lang, "%d min", minutes)
	case hours < 48:
		return translate(lang, "%d h %d min", hours, minutes%60)
	}
	return translate(lang, "%d days", hours/24)
}

// formatLasted formats a measured duration precisely enough to agree with an average rate.
func formatLasted(lang string, d time.Duration) string {
	seconds := int64(d.Round(time.Second) / time.Second)
	switch {
	case seconds < 60:
		return translate(lang, "%s s", fmt.Sprintf("%.1f", d.Seconds()))
	case seconds < 3600:
		return translate(lang, "%d min %d s", seconds/60, seconds%60)
	}
	return formatDuration(lang, seconds)
}

// formatRFC3339 formats a time for the datetime attribute. It returns "" for a zero or nil time.
func formatRFC3339(at any) string {
	t := toTime(at)
	if t.IsZero() {
		return ""
	}
	return t.Format(time.RFC3339)
}

// formatTime formats a time in UTC for display. The script converts it to the browser's time zone.
func formatTime(at any) string {
	t := toTime(at)
	if t.IsZero() {
		return "–"
	}
	return t.Format("2006-01-02 15:04 UTC")
}

// toTime converts a time.Time or *time.Time to UTC. It returns the zero time for nil.
func toTime(at any) time.Time {
	switch t := at.(type) {
	case time.Time:
		return t.UTC()
	case *time.Time:
		if t != nil {
			return t.UTC()
		}
	}
	return time.Time{}
}

// traceURL returns the relative URL that looks up a key on the job's page.
func traceURL(e client.KeyError) template.URL {
	query := url.Values{"key": {e.Key}}
	if e.KeyBase64 != nil {
		query = url.Values{"key_base64": {base64.StdEncoding.EncodeToString(e.KeyBase64)}}
	}
	return template.URL("?" + query.Encode() + "#why") // safe because the key is URL-encoded
}

// Supported languages. The API always responds in English; see TranslateMessage.
const (
	english = "en"
	chinese = catalog.Chinese
)

func languages() []string { return []string{english, chinese} }

// languageOf returns the supported language that best matches the request's Accept-Language header.
func languageOf(r *http.Request) string {
	wanted, _, err := language.ParseAcceptLanguage(r.Header.Get("Accept-Language"))
	if err != nil {
		return english
	}
	_, i, _ := language.NewMatcher([]language.Tag{language.English, language.SimplifiedChinese}).Match(wanted...)
	return languages()[i]
}

// templateFuncs returns the template functions for a language.
func templateFuncs(lang string) template.FuncMap {
	return template.FuncMap{
		"t":   func(text string, args ...any) string { return translate(lang, text, args...) },
		"say": func(p phrase) string { return p.in(lang) },
		"count": func(n any, one, many string) string {
			return counted(reflect.ValueOf(n).Int(), one, many).in(lang)
		},
		"translated": func(text string, m *client.Message) string { return TranslateMessage(lang, text, m) },
		"message": func(text string, coded ...*client.Message) template.HTML {
			return prose(lang, truncateReason(TranslateMessage(lang, text, coded...)))
		},
		"prose":     func(text string) template.HTML { return prose(lang, text) },
		"shown":     escapeUnprintable,
		"short":     abbreviate,
		"reason":    truncateReason,
		"bytes":     formatBytes,
		"rate":      func(perSecond float64) string { return formatBytes(int64(perSecond)) + "/s" },
		"n":         formatCount,
		"span":      func(seconds int64) string { return formatDuration(lang, seconds) },
		"lasted":    func(d time.Duration) string { return formatLasted(lang, d) },
		"stamp":     formatRFC3339,
		"local":     formatTime,
		"readable":  readableURL,
		"place":     placeOf,
		"breakable": breakable,
		"lines":     escapeLines,
		"whyOf":     traceURL,
		"causes":    func(keys []client.KeyError) []*sharedCause { return groupByCause(keys, keyPlaceholder) },
		"leftovers": func(list []client.Leftover) []leftbehind.Group {
			return leftbehind.Rows(list, lang)
		},
	}
}
