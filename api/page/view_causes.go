package page

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// sharedCause is an error and the keys that have it.
type sharedCause struct {
	// Reason is the whole error if there is one key. Otherwise it has a placeholder for the key, and no
	// request ID.
	Reason string
	Keys   []client.KeyError
}

// The placeholders in a shared error.
const (
	keyPlaceholder    = "KEY"
	urlPlaceholder    = "URL"
	bucketPlaceholder = "BUCKET"
)

// groupByCause merges the errors that differ only in their key or a request ID. It keeps their order.
func groupByCause(errors []client.KeyError, placeholder string) (causes []*sharedCause) {
	byReason := map[string]*sharedCause{}
	for _, e := range errors {
		reason := generalError(&e, placeholder)
		if c := byReason[reason]; c != nil {
			c.Reason, c.Keys = reason, append(c.Keys, e)
			continue
		}
		byReason[reason] = &sharedCause{Reason: e.Reason, Keys: []client.KeyError{e}}
		causes = append(causes, byReason[reason])
	}
	return causes
}

// requestID matches the ID that store.Error appends, and those that servers put into their own text.
var requestID = lazyre.New(` ?\[request [^\]]*\]|(?i:,? ?\b(?:request|host)[ _-]?id ?[:=] ?[\w+/=-]+)`)

// generalError is generalReason for an error that may have a URL.
func generalError(e *client.KeyError, placeholder string) string {
	return generalReason(replaceName(e.Reason, e.URL, urlPlaceholder), e.Exact(), placeholder)
}

// generalReason returns an error without the parts that are specific to one key.
func generalReason(reason, key, placeholder string) string {
	reason = requestID.ReplaceAllString(reason, "")
	// In a job for all buckets, a key begins with its bucket, which the store's error lacks.
	_, inBucket, _ := strings.Cut(key, "/")
	for _, name := range []string{key, inBucket} {
		quoted := strconv.Quote(name)
		general := reason
		for _, spelling := range []string{quoted[1 : len(quoted)-1], name, (&url.URL{Path: name}).EscapedPath()} {
			general = replaceName(general, spelling, placeholder)
		}
		if general != reason {
			return general
		}
	}
	return reason
}

// replaceName replaces name with placeholder where it is quoted or part of a path. A short name can
// also be a word of the error, which must stay.
func replaceName(text, name, placeholder string) string {
	if name == "" {
		return text
	}
	var b strings.Builder
	for i := 0; i < len(text); {
		rest, found := strings.CutPrefix(text[i:], name)
		beginsName := i > 0 && strings.ContainsAny(text[i-1:i], `"/`)
		if found && beginsName && endsName(rest) {
			b.WriteString(placeholder)
			i += len(name)
			continue
		}
		b.WriteByte(text[i])
		i++
	}
	return b.String()
}

// endsName reports whether a name is complete if rest follows it.
func endsName(rest string) bool { return rest == "" || strings.ContainsAny(rest[:1], `"/?:;,) `) }
