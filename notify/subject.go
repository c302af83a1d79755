package notify

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Limits on titles, in characters.
const (
	maxSubjectTitle = 100 // of a subject without the cluster's name
	maxListedTitle  = 200 // in the list at the top of a digest
	maxWholeNames   = 79  // of a title whose names are not abbreviated; about what a phone shows
	maxSubjectName  = 28  // of an abbreviated name; it leaves room for the event and the cause
	maxSubjectWord  = 20  // of a word or number that is dropped instead of being cut
)

var (
	// errorPlace matches the key or the location at the start of an error.
	errorPlace = lazyre.New(`^(?:(source|destination):? )?(?:[a-z ]+ "(?:[^"\\]|\\.)*"|\S+://\S*(?: at \S+)?): `)
	// chinesePlace is errorPlace for an error that has been translated.
	chinesePlace = lazyre.New(`^(?:(源端|目标端)[： ])?(?:\p{Han}+ "(?:[^"\\]|\\.)*"|\S+://[^：]*)：`)
	// requestID matches the ID that a server has given to a request.
	requestID = lazyre.New(` ?\[(?:request|请求) [^\]]*\]`)
	// httpStatus matches the status in a store's error.
	httpStatus = lazyre.New(`HTTP \d{3}\b`)
)

// subjectOf returns the subject of a message with n items: the title of its headline, a count if there
// are several, and the cluster's name. The name is always there, because mail filters rely on it. The
// body has everything that is cut from the title.
func (r *Renderer) subjectOf(headline item, n int) string {
	prefix := ""
	if n > 1 {
		prefix = r.wordWith("several", count(int64(n))) + ": "
	}
	title := prefix + headline.Title
	if utf8.RuneCountInString(title) > maxWholeNames {
		title = cutTitle(prefix+headline.shortTitle, maxSubjectTitle)
	}
	return title + " [" + oneLine(shortName(r.cluster.Name), maxSubjectName) + "]"
}

// gist removes the key or the location from the start of an error, and its request ID. They would fill
// a title.
func gist(text string) string {
	text = requestID.ReplaceAllString(text, "")
	text = strings.TrimPrefix(chinesePlace.ReplaceAllString(text, "${1}："), "：")
	return strings.TrimPrefix(errorPlace.ReplaceAllString(text, "$1: "), ": ")
}

// cutTitle shortens a title to limit characters. It keeps an HTTP status, wherever that is.
func cutTitle(title string, limit int) string {
	short, status := cutWords(title, limit), httpStatus.FindString(title)
	if strings.Contains(short, status) {
		return short
	}
	suffix := " (" + status + ")"
	return cutWords(title, limit-len(suffix)) + suffix
}

// cutWords shortens text between two words, so that a number is never shown in part.
func cutWords(text string, limit int) string {
	runes := []rune(text)
	if len(runes) <= limit {
		return text
	}
	for end := limit - 1; end >= limit-maxSubjectWord; end-- {
		if runes[end] == ' ' {
			return strings.TrimRight(string(runes[:end]), ",;:") + "…"
		}
	}
	return string(runes[:limit-1]) + "…"
}

// withShortNames returns a copy of n with its names abbreviated.
func withShortNames(n wordingData) wordingData {
	n.Job = new(*n.Job)
	n.Node, n.Job.ID = shortName(n.Node), shortName(n.Job.ID)
	return n
}

// shortName drops the middle of a long name, because similar names tend to differ at either end.
func shortName(name string) string {
	runes := []rune(name)
	if len(runes) <= maxSubjectName {
		return name
	}
	return string(slices.Replace(runes, maxSubjectName/2, len(runes)-maxSubjectName/2+1, '…'))
}
