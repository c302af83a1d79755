package compare

import (
	"fmt"
	"maps"
	"mime"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// HeaderDiffs describes the differences in content headers. A header that the source lacks is
// ignored, because stores and copies add their own. So is one that either server does not reveal.
func HeaderDiffs(want, have *store.Metadata) []string {
	return headerDiffs(want, have, "%s is %s at the source, %s at the destination")
}

// UnmetHeaders describes the content headers and the user metadata in want that have lacks. Other
// values in have are ignored.
func UnmetHeaders(want, have *store.Metadata) []string {
	found := headerDiffs(want, have, "%[1]s is %[3]s, but the job requests %[2]s")
	return append(found, UnmetPairs("metadata", want.User, have.User)...)
}

// UnmetPairs describes the entries of want that have lacks. kind names them, such as "tag".
func UnmetPairs(kind string, want, have map[string]string) (found []string) {
	for _, name := range slices.Sorted(maps.Keys(want)) {
		value, exists := have[name]
		switch {
		case !exists:
			found = append(found, fmt.Sprintf("the requested %s %s is missing", kind, quoteShort(name)))
		case value != want[name]:
			found = append(found, fmt.Sprintf("%s %s is %s, but the job requests %s",
				kind, quoteShort(name), quoteShort(value), quoteShort(want[name])))
		}
	}
	return found
}

// headerDiffs formats the name, the wanted value and the actual value of each header that differs.
func headerDiffs(want, have *store.Metadata, format string) (found []string) {
	for _, f := range []struct{ name, want, have string }{
		{"Content-Type", normalizeType(want.ContentType), normalizeType(have.ContentType)},
		{"Cache-Control", want.CacheControl, have.CacheControl},
		{"Content-Disposition", want.ContentDisposition, have.ContentDisposition},
		{"Content-Encoding", want.ContentEncoding, have.ContentEncoding},
		{"Content-Language", want.ContentLanguage, have.ContentLanguage},
		{"Expires", want.Expires, have.Expires},
	} {
		if f.want != "" && f.want != f.have && !have.MayHave(f.name, f.want) {
			found = append(found, fmt.Sprintf(format, f.name, quoteShort(f.want), quoteShort(f.have)))
		}
	}
	return found
}

// normalizeType returns the canonical form of a Content-Type. It treats binary/octet-stream as
// application/octet-stream.
func normalizeType(text string) string {
	kind, params, err := mime.ParseMediaType(text)
	switch {
	case err != nil:
		return text
	case kind == "binary/octet-stream":
		kind = "application/octet-stream"
	}
	if charset, ok := params["charset"]; ok {
		params["charset"] = strings.ToLower(charset)
	}
	return mime.FormatMediaType(kind, params)
}

// UserMetadataDiffs describes the differences in user metadata. It ignores the time, which is
// compared separately, and the keys that a copy adds.
func UserMetadataDiffs(want, have map[string]string) (found []string) {
	all := map[string]string{}
	maps.Copy(all, want)
	maps.Copy(all, have)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w, wanted := want[name]
		h, there := have[name]
		switch {
		case name == store.MTimeKey || w == h && wanted == there:
		case !there:
			found = append(found, fmt.Sprintf("metadata %s is missing at the destination", quoteShort(name)))
		case !wanted && !addedByCopies(name):
			found = append(found, fmt.Sprintf("metadata %s exists only at the destination", quoteShort(name)))
		case wanted:
			found = append(found, fmt.Sprintf("metadata %s is %s at the source, %s at the destination", quoteShort(name), quoteShort(w), quoteShort(h)))
		}
	}
	return found
}

// addedByCopies reports whether name is a user metadata key that Brigade may add when it copies an
// object.
func addedByCopies(name string) bool {
	switch name {
	case store.MD5Key, store.MD5HexKey, store.UIDKey, store.GIDKey:
		return true
	}
	return false
}

// quoteShort quotes a user-supplied string, truncated to fit in a failure reason.
func quoteShort(text string) string {
	const maxRunes = 60
	if text == "" {
		return "none"
	}
	if runes := []rune(text); len(runes) > maxRunes {
		text = string(runes[:maxRunes]) + "…"
	}
	return fmt.Sprintf("%q", text)
}
