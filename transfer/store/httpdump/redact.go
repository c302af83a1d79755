package httpdump

import (
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/redact"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxValue is the number of bytes of a header's value that are shown.
const maxValue = 2 << 10

var (
	// plainHeader matches the lower-case names of standard headers and of the vendors' own. Their
	// values are shown unless the name also suggests a secret.
	plainHeader = lazyre.New(`^(accept(-.+)?|age|allow|cache-control|connection|content-.+|date|etag|expect|expires|host|if-.+|` +
		`keep-alive|last-modified|range|retry-after|server|transfer-encoding|user-agent|vary|via|amz-sdk-.+|` +
		`x-(cache|log|reqid|request-id|guploader-uploadid|list-.+|(amz|amzn|bce|cos|goog|jss|kss|minio|ms|obs|oss|qiniu|qn|upyun)-.+))$`)
	// secretHeader matches secrets that redact.IsSecretHeader does not: key hashes, encryption
	// contexts and upload IDs, which may contain an access key ID.
	secretHeader = lazyre.New(`customer-key|encryption-key|encryption-context|auth|uuid$`)
	// urlHeader matches the headers whose value is a URL or a path, which may be signed.
	urlHeader = lazyre.New(`(^|-)location$|-(copy|move|rename)-source$`)
	// plainParameter matches the query parameters whose values are shown.
	plainParameter = lazyre.New(`(?i)^(action|alt|api-version|blockid|blocklisttype|bucket|comp|delimiter|encoding-type|fetch-owner|fields|` +
		`generation|include|key-marker|limit|list-type|marker|max-?(keys|parts|results|uploads)|part-?number(-?marker)?|prefix|restype|` +
		`start-after|startoffset|versionid)$`)
	// authScheme matches the name of the scheme at the start of an Authorization header.
	authScheme = lazyre.New(`^((AWS4|OSS4|GOOG4)-HMAC-SHA256|AWS|OSS|OBS|Basic|Bearer|SharedKey|Qiniu|QBox|UpToken|UPYUN) `)
)

// url returns a request's URL without its secrets.
func (t *tracer) url(u *url.URL) string {
	if t.foreign {
		return redactURL(u.String())
	}
	shown := u.Scheme + "://" + u.Host + u.EscapedPath()
	if u.RawQuery == "" {
		return shown
	}
	pairs := strings.Split(u.RawQuery, "&")
	for i, pair := range pairs {
		if name, value, _ := strings.Cut(pair, "="); value != "" && !plainParameter.MatchString(name) {
			pairs[i] = name + "=" + store.Hidden
		}
	}
	return shown + "?" + strings.Join(pairs, "&")
}

// redactURL hides the user information, path signatures, query and fragment of a URL, which may be
// relative.
func redactURL(raw string) string {
	suffix := ""
	if at := strings.IndexAny(raw, "?#"); at >= 0 {
		raw, suffix = raw[:at], store.HiddenQuery
	}
	u, err := url.Parse(raw)
	if err != nil || u.Opaque != "" {
		return store.Hidden
	}
	const base = "http://host/" // store.RedactURLs recognizes only absolute HTTP URLs
	path := strings.TrimPrefix(store.RedactURLs(base+u.EscapedPath()), base)
	if u.Host == "" {
		return path + suffix
	}
	host := u.Host
	if u.User != nil {
		host = store.Hidden + "@" + host
	}
	return strings.TrimPrefix(u.Scheme+"://", ":") + host + path + suffix
}

// headers returns a group with one attribute for each header, sorted by name. A server may echo the
// request's secrets in any header, so they are removed from the values that are shown.
func (t *tracer) headers(h http.Header, secrets *redact.Secrets) slog.Attr {
	attrs := make([]slog.Attr, 0, len(h))
	for _, name := range slices.Sorted(maps.Keys(h)) {
		values := make([]string, len(h[name]))
		for i, value := range h[name] {
			values[i] = t.value(strings.ToLower(name), value, secrets)
		}
		attrs = append(attrs, slog.String(name, clip.Bytes(strings.Join(values, ", "), maxValue, "…")))
	}
	return slog.GroupAttrs("header", attrs...)
}

// value returns the value of the header with the given lower-case name, without its secrets.
func (t *tracer) value(name, value string, secrets *redact.Secrets) string {
	switch {
	case slices.Contains(t.userHeaders, name):
		return store.Hidden
	case name == "authorization":
		return authScheme.FindString(value) + store.Hidden
	case redact.IsSecretHeader(name), secretHeader.MatchString(name):
		return store.Hidden
	case urlHeader.MatchString(name):
		return secrets.HideText(redactURL(value))
	case plainHeader.MatchString(name):
		return secrets.HideText(store.RedactURLs(value))
	}
	return store.Hidden
}
