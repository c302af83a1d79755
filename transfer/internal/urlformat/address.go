package urlformat

import (
	"errors"
	"net/netip"
	"net/url"
	"strings"
	"unicode"
)

var (
	errScheme      = errors.New("the URL must start with http:// or https://")
	errCredentials = errors.New("the URL must not contain credentials; " +
		"use access_key, secret_key and the auth_host option instead")
)

// schemeOf returns the scheme that text starts with, or "".
func schemeOf(text string) string {
	for i := range len(text) {
		if isAlphanumeric(text[i]) {
			continue
		}
		if strings.HasPrefix(text[i:], "://") || strings.HasPrefix(text, "magnet:?") {
			return text[:i]
		}
		break
	}
	return ""
}

func isAlphanumeric(c byte) bool { return isLetter(c) || isDigit(c) }
func isLetter(c byte) bool       { return 'a' <= c|0x20 && c|0x20 <= 'z' }
func isDigit(c byte) bool        { return '0' <= c && c <= '9' }
func isHex(c byte) bool          { return isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'f' }

// bare returns a cell without the whitespace and quotes around it.
func bare(cell string) string {
	cell = strings.TrimSpace(cell)
	if n := len(cell); n > 1 && cell[0] == '\'' && cell[n-1] == '\'' {
		return cell[1 : n-1]
	}
	return cell
}

// isURL reports whether a cell holds a URL with any scheme.
func isURL(cell string) bool { return schemeOf(bare(cell)) != "" }

// isWebURL reports whether a cell holds an HTTP or HTTPS URL.
func isWebURL(cell string) bool {
	scheme := schemeOf(bare(cell))
	return strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https")
}

// startsWithHost reports whether text is a URL without a scheme, such as example.com/a.
func startsWithHost(text string) bool {
	host, _, hasPath := strings.Cut(text, "/")
	if !hasPath || !isPlainHost(host) || !isAlphanumeric(host[0]) || strings.HasSuffix(host, ":") {
		return false
	}
	name, port, _ := strings.Cut(host, ":")
	if _, err := netip.ParseAddr(name); err == nil || port != "" {
		return true
	}
	dot := strings.LastIndexByte(name, '.')
	domain := name[dot+1:]
	return dot > 0 && len(domain) > 1 && strings.TrimFunc(domain, unicode.IsLetter) == ""
}

// isPlainHost reports whether host is an ASCII name or an IPv4 address, with an optional port.
func isPlainHost(host string) bool {
	name, port, _ := strings.Cut(host, ":")
	for i := range len(name) {
		if c := name[i]; !isAlphanumeric(c) && c != '.' && c != '-' {
			return false
		}
	}
	return name != "" && (port == "" || isNumber(port))
}

// splitURL splits a URL that has a scheme. The query includes its "?".
func splitURL(address string) (scheme, host, path, query string) {
	scheme, host, _ = strings.Cut(address, "://")
	if i := strings.IndexByte(host, '?'); i >= 0 {
		host, query = host[:i], host[i:]
	}
	if i := strings.IndexByte(host, '/'); i >= 0 {
		host, path = host[:i], host[i:]
	}
	return scheme, host, path, query
}

// withoutQuery removes the query and the fragment.
func withoutQuery(address string) string {
	if i := strings.IndexAny(address, "?#"); i >= 0 {
		return address[:i]
	}
	return address
}

// normalize returns a cell's URL as it must be sent. With an error, it returns the part of the URL
// that may be recorded, which can be "".
func normalize(cell string) (string, error) {
	address, _, _ := strings.Cut(bare(cell), "#")
	switch {
	case address == "":
		return "", errors.New("the line has no URL; add one, or remove the line")
	case !isURL(address), !strings.Contains(withoutQuery(address), "://"):
		return "", errScheme
	}
	scheme, host, path, query := splitURL(address)
	var err error
	if at := strings.LastIndexByte(host, '@'); at >= 0 {
		host, err = host[at+1:], errCredentials
	}
	if !isWebURL(address) {
		query, err = "", errScheme // Only the queries of web URLs are redacted for display.
	}
	if !isPlainHost(host) {
		if u, hostErr := url.Parse("http://" + host); hostErr != nil || u.Hostname() == "" {
			return "", errors.New("the URL has no valid host; correct it, or remove the line")
		}
	}
	lower := strings.ToLower(scheme)
	sentPath, sentQuery := escape(withoutDots(path), &inPath), escape(query, &inQuery)
	if err == nil && lower == scheme && sentPath == path && sentQuery == query {
		return address, nil
	}
	return lower + "://" + host + sentPath + sentQuery, err
}

// Escape encodes the raw text in a valid URL, so that net/url keeps the escapes that it has.
func Escape(address string) string {
	scheme, host, path, query := splitURL(address)
	sentPath, sentQuery := escape(path, &inPath), escape(query, &inQuery)
	if sentPath == path && sentQuery == query {
		return address
	}
	return scheme + "://" + host + sentPath + sentQuery
}

// withoutDots resolves the segments "." and "..", as browsers and wget do (RFC 3986, section 5.2.4).
func withoutDots(path string) string {
	if !strings.Contains(path, "/.") {
		return path
	}
	var kept []string
	last := ""
	for last = range strings.SplitSeq(path[1:], "/") {
		switch last {
		case ".":
		case "..":
			kept = kept[:max(0, len(kept)-1)]
		default:
			kept = append(kept, last)
		}
	}
	if last == "." || last == ".." {
		kept = append(kept, "")
	}
	return "/" + strings.Join(kept, "/")
}

// The bytes that are sent as they are. Browsers send a few more in a path, but net/url would then
// decode the whole path and encode it again (https://url.spec.whatwg.org/#percent-encoded-bytes).
var (
	inPath  = printableExcept("\"<>`{}|^\\%")
	inQuery = printableExcept(`"<>`)
)

func printableExcept(except string) (set [256]bool) {
	for c := byte('!'); c <= '~'; c++ {
		set[c] = strings.IndexByte(except, c) < 0
	}
	return set
}

// escape percent-encodes the bytes that are neither in kept nor the start of an escape.
func escape(text string, kept *[256]bool) string {
	const digits = "0123456789ABCDEF"
	var out []byte
	done := 0
	for i := range len(text) {
		c := text[i]
		if kept[c] || startsWithEscape(text[i:]) {
			continue
		}
		out = append(append(out, text[done:i]...), '%', digits[c>>4], digits[c&15])
		done = i + 1
	}
	if out == nil {
		return text
	}
	return string(out) + text[done:]
}

func startsWithEscape(text string) bool {
	return len(text) > 2 && text[0] == '%' && isHex(text[1]) && isHex(text[2])
}
