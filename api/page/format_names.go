package page

import (
	"html/template"
	"net/url"
	"strings"
)

// readableURL decodes the percent-encoding of a URL for display. The result can contain any byte.
// A location such as remote:bucket/prefix is not encoded, and is returned unchanged.
func readableURL(location string) string {
	if !isURLLocation(location) {
		return location
	}
	decoded, err := url.PathUnescape(location)
	if err != nil {
		return location
	}
	return decoded
}

// placeOf is like readableURL, but omits the URL's options.
func placeOf(location string) string {
	if isURLLocation(location) {
		location, _, _ = strings.Cut(location, "?")
	}
	return readableURL(location)
}

func isURLLocation(location string) bool {
	_, rest, _ := strings.Cut(location, ":")
	return strings.HasPrefix(rest, "//")
}

var breakPoints = strings.NewReplacer("://", "://", "/", "/<wbr>", ".", ".<wbr>", "_", "_<wbr>", "&amp;", "<wbr>&amp;")

// breakable escapes a name as HTML, and lets the browser wrap it at separators instead of mid-word.
func breakable(name string) template.HTML {
	return template.HTML(breakPoints.Replace(template.HTMLEscapeString(name))) // escaped on this line
}

// escapeLines splits text into lines, and applies escapeUnprintable to each.
func escapeLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		lines = append(lines, escapeUnprintable(strings.TrimRight(line, "\r\n")))
	}
	return lines
}
