package notify

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Limits on a subject, in characters.
const (
	maxSubject     = 79
	maxSubjectName = 28 // of a name in a subject that is too long; it leaves room for the event
	maxSubjectWord = 20 // of a word or number that is dropped instead of being cut
)

// subjectOf returns the first notification's title as the subject, prefixed with a count if there
// are several. The body has everything that is cut from it.
func (r *Renderer) subjectOf(items []item) string {
	prefix := "[" + shortName(r.cluster.Name) + "] "
	if len(items) > 1 {
		prefix += r.wordWith("several", count(int64(len(items)))) + ": "
	}
	subject := prefix + items[0].Title
	if utf8.RuneCountInString(subject) > maxSubject {
		subject = cutSubject(prefix + items[0].shortTitle)
	}
	return oneLine(subject, maxSubject)
}

// cutSubject shortens a subject between two words, so that a number is never shown in part.
func cutSubject(subject string) string {
	runes := []rune(subject)
	if len(runes) <= maxSubject {
		return subject
	}
	for end := maxSubject - 1; end >= maxSubject-maxSubjectWord; end-- {
		if runes[end] == ' ' {
			return strings.TrimRight(string(runes[:end]), ",;:") + "…"
		}
	}
	return string(runes[:maxSubject-1]) + "…"
}

// withShortNames returns a copy of n, which must have a Job, with its names abbreviated.
func withShortNames(n Notice) Notice {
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
