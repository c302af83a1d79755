package page

import (
	"net/url"
	"strings"
)

// isSameOrigin reports whether a form came from a page of host, given its Origin and Sec-Fetch-Site
// headers. overTLS is set if this node received the form over TLS.
func isSameOrigin(origin, fetchSite, host string, overTLS bool) bool {
	from, err := url.Parse(origin)
	switch {
	case err != nil || from.Host == "": // The header is missing, invalid or "null".
		return false
	case !strings.EqualFold(from.Host, host):
		return false
	case overTLS && from.Scheme != "https": // Anyone on the network could have served that page.
		return false
	}
	return fetchSite == "" || fetchSite == "same-origin" // Older browsers omit this header.
}

// isLocalPath reports whether a redirect to target stays on this server. Browsers read "//" as the
// start of a host name. They also read a backslash as a slash, and ignore tabs and line breaks.
func isLocalPath(target string) bool {
	return strings.HasPrefix(target, "/") && !strings.HasPrefix(target, "//") && !strings.ContainsAny(target, "\\\r\n\t")
}
