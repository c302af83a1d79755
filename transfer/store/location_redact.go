package store

import (
	"strings"
	"unicode"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/redact"
)

// Hidden replaces a part of a URL that would grant access to anyone who saw it.
const Hidden = "***"

// HiddenQuery replaces the query of a displayed URL. The query may be a signature, which is as
// sensitive as a password.
const HiddenQuery = "?" + Hidden

// HeaderOption is the prefix of the urllist options that are sent as HTTP headers.
const HeaderOption = "header."

// webURL matches an HTTP URL in free text. It excludes trailing punctuation. It includes
// apostrophes, which occur in presigned URLs with a file name, and literal spaces if they are
// followed by more of the query.
var webURL = lazyre.New(`(?i)https?://` +
	`(?:[^\s"<>?]*(?: +[^\s"<>:?]+)+\?(?:\*\*\*|[^\s"<>:]*=))?` + // spaces in the path
	`[^\s"<>]*(?:(?: +[^\s"<>:&]+)* +[^\s"<>:&]*&[^\s"<>]*)*` + // spaces in the query
	`[^\s"'<>:;,.]`)

// RedactURLs hides the user information, path signatures and queries of all HTTP URLs in text.
// Errors from HTTP clients contain full URLs, so every error should pass through it before it is
// displayed.
func RedactURLs(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return webURL.ReplaceAllStringFunc(text, redactURL)
}

func redactURL(raw string) string {
	place, _, signed := strings.Cut(raw, "?")
	// the segments are the scheme, "", the host, and then those of the path
	segments := strings.Split(place, "/")
	if at := strings.LastIndexByte(segments[2], '@'); at >= 0 {
		segments[2] = Hidden + segments[2][at:]
	}
	for i, segment := range segments[3:] {
		if isSignature(segment, i == len(segments)-4) {
			segments[3+i] = Hidden
		}
	}
	redacted := strings.Join(segments, "/")
	if signed {
		redacted += HiddenQuery
	}
	return redacted
}

// RedactKey returns a key in a form that is safe to display. If a list of signed URLs is mistakenly
// used as a key list, its keys contain signatures, so their queries are hidden. Keys that merely
// resemble URLs, as in web archives, are returned unchanged.
func RedactKey(key string) string {
	place, query, ok := strings.Cut(key, "?")
	if !ok || !redact.HasSecretParameter(query) && (!IsWebURL(key) || !isSignature(query, false)) {
		return key
	}
	return place + HiddenQuery
}

// IsWebURL reports whether text starts with http:// or https://, ignoring leading quotes and
// spaces.
func IsWebURL(text string) bool {
	if strings.IndexByte(text, ':') < 0 { // a fast path for ordinary keys
		return false
	}
	scheme, _, ok := strings.Cut(strings.TrimLeft(text, ` "'`), "://")
	return ok && (strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https"))
}

// isSignature reports whether a path segment looks like a secret. CDNs put signatures before the
// file name, and file-sharing links end in a token. A last segment of only hexadecimal digits is
// assumed to be a file named after its checksum.
func isSignature(segment string, last bool) bool {
	if redact.HasSecretParameter(segment) {
		return true
	}
	if last && strings.Contains(segment, ".") {
		return false
	}
	for run := range strings.FieldsFuncSeq(segment, func(r rune) bool { return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		if isRandom(run, last) {
			return true
		}
	}
	return false
}

// isRandom reports whether a run of letters and digits is too long and too mixed to be a word.
func isRandom(run string, mixedOnly bool) bool {
	var lower, upper, digits int
	for _, r := range run {
		switch {
		case unicode.IsDigit(r):
			digits++
		case unicode.IsUpper(r):
			upper++
		default:
			lower++
		}
	}
	if lower > 0 && upper > 0 && digits > 0 {
		return len(run) >= 16
	}
	return !mixedOnly && len(run) >= 24 && digits >= 3 && lower+upper > 0
}

// Redacted returns the location in a form that is safe to display. For a URL list, it hides secrets
// in the list's URL and the values of header options.
func (l Location) Redacted() Location {
	if l.Scheme != ListScheme {
		return l
	}
	l.Path = RedactURLs(l.Path)
	options := make(map[string][]string, len(l.Options))
	for name, values := range l.Options {
		if strings.HasPrefix(name, HeaderOption) {
			values = []string{Hidden}
		}
		options[name] = values
	}
	l.Options = options
	return l
}

// Unhide reverses RedactURLs, given the redacted and the original URL. ok is false if the first is
// not the redacted form of the second. A URL without redacted parts is returned unchanged.
func Unhide(redacted, was string) (whole string, ok bool) {
	if !isRedacted(redacted) {
		return redacted, true
	}
	return was, RedactURLs(was) == redacted
}

func isRedacted(url string) bool {
	return strings.Contains(url, HiddenQuery) || strings.Contains(url, "/"+Hidden)
}

// Unhide reverses Redacted for a URL list, taking the hidden values from the original location,
// was. If l refers to a different list than the original, a hidden part may not be restorable. The
// result masked then names that part, and is "" otherwise.
func (l Location) Unhide(was Location) (whole Location, masked string) {
	path, ok := Unhide(l.Path, was.Path)
	if !ok {
		return l, "a part of the URL"
	}
	same := path == was.Path
	l.Path = path
	options := make(map[string][]string, len(l.Options))
	for name, values := range l.Options {
		if strings.HasPrefix(name, HeaderOption) && l.Options.Get(name) == Hidden {
			if !same || !was.Options.Has(name) {
				return l, name
			}
			values = was.Options[name]
		}
		options[name] = values
	}
	l.Options = options
	return l, ""
}
