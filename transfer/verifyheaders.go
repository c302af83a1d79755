package transfer

import (
	"fmt"
	"maps"
	"mime"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// mostHeaders bounds the differences that one reason names.
const mostHeaders = 5

// otherHeaders says in what two objects differ besides their content: modification time, headers, user metadata. "" is in nothing. What a
// destination cannot keep, and what a copy adds, is no difference.
func (job *Job) otherHeaders(src, dst *store.Object) string {
	found := job.otherTime(src, dst)
	if job.Metadata && src.Meta != nil && dst.Meta != nil && job.Source.Abilities().Metadata && job.Destination.Abilities().Metadata {
		want := *src.Meta
		if f, ok := job.Destination.(store.Fitter); ok {
			want, _ = f.Fit(want)
		}
		found = append(found, otherFields(&want, dst.Meta)...)
		found = append(found, otherUser(want.User, dst.Meta.User)...)
	}
	if len(found) > mostHeaders {
		found = append(found[:mostHeaders], fmt.Sprintf("and %d more", len(found)-mostHeaders))
	}
	return strings.Join(found, "; ")
}

// otherTime compares the time that the content is of. Between object stores a copy may have recorded none: then the destination's object must be the
// younger one at least.
func (job *Job) otherTime(src, dst *store.Object) []string {
	want, recorded := recordedTime(src.Meta)
	unit := time.Nanosecond
	if !recorded {
		want, unit = src.ModTime, unitOf(job.Source)
	}
	have, told := recordedTime(dst.Meta)
	exact := job.Destination.Abilities().ExactModTime
	if exact {
		have, told = dst.ModTime, true
	}
	switch {
	case want.IsZero():
		return nil
	case told && !job.copiedTime(dst, want, unit) && (exact || !sameDigits(have, want)): // tools drop digits
		return []string{fmt.Sprintf("modification time %s at the source, %s at the destination", timeText(want), timeText(have))}
	case told:
		return nil
	case recorded || job.Source.Abilities().ExactModTime:
		return []string{"the destination has no modification time of the content"}
	case dst.ModTime.Before(src.ModTime.Add(job.Skew - clockDoubt)):
		return []string{fmt.Sprintf("modified at the source at %s, after the destination's object was stored", timeText(src.ModTime))}
	}
	return nil
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// otherFields compares the headers that go with content. One that the source does not have says nothing: stores and copies fill in their own.
func otherFields(want, have *store.Metadata) (found []string) {
	for _, f := range []struct{ name, want, have string }{
		{"Content-Type", plainType(want.ContentType), plainType(have.ContentType)},
		{"Cache-Control", want.CacheControl, have.CacheControl},
		{"Content-Disposition", want.ContentDisposition, have.ContentDisposition},
		{"Content-Encoding", want.ContentEncoding, have.ContentEncoding},
		{"Content-Language", want.ContentLanguage, have.ContentLanguage},
		{"Expires", want.Expires, have.Expires},
	} {
		if f.want != "" && f.want != f.have {
			found = append(found, fmt.Sprintf("%s %s at the source, %s at the destination", f.name, shortText(f.want), shortText(f.have)))
		}
	}
	return found
}

// plainType writes a Content-Type in one way. Both names of what has no type of its own are one.
func plainType(text string) string {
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

// otherUser compares user metadata, but for what copies add: the time, which is compared by itself, and the MD5.
func otherUser(want, have map[string]string) (found []string) {
	all := maps.Clone(want)
	if all == nil {
		all = map[string]string{}
	}
	maps.Copy(all, have)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w, wanted := want[name]
		h, there := have[name]
		switch {
		case name == store.MTimeKey || w == h && wanted == there:
		case !there:
			found = append(found, fmt.Sprintf("metadata %s is missing at the destination", shortText(name)))
		case !wanted && !addedByCopies(name):
			found = append(found, fmt.Sprintf("metadata %s is at the destination only", shortText(name)))
		case wanted:
			found = append(found, fmt.Sprintf("metadata %s is %s at the source, %s at the destination", shortText(name), shortText(w), shortText(h)))
		}
	}
	return found
}

// addedByCopies reports whether user metadata is what a copy records besides the source's own.
func addedByCopies(name string) bool { return name == md5Key || name == uidKey || name == gidKey }

// shortText quotes what users chose, as much of it as a reason has room for.
func shortText(text string) string {
	const most = 60
	if text == "" {
		return "none"
	}
	if runes := []rune(text); len(runes) > most {
		text = string(runes[:most]) + "…"
	}
	return fmt.Sprintf("%q", text)
}
