// Package mediatype detects a file's media type from its name and first bytes. Brigade's own rules
// ignore the system's MIME tables, so that all nodes get the same result.
package mediatype

import (
	_ "embed" // for the embedded table of media types
	"net/http"
	"path"
	"strings"
	"sync"
)

//go:embed types.txt
var table string

var byExtension = sync.OnceValue(func() map[string]string { return parseTable(table) })

// parseTable maps extensions to media types, given a table in the format of mime.types.
func parseTable(text string) map[string]string {
	types := make(map[string]string, 1300)
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		for _, extension := range fields[1:] {
			types[extension] = fields[0]
		}
	}
	return types
}

// SniffLength is the number of bytes that ByContent examines.
const SniffLength = 512

// ByName returns the media type for the extension of key, or "" if it is unknown.
func ByName(key string) string {
	extension := path.Ext(key)
	if extension == "" {
		return ""
	}
	return byExtension()[strings.ToLower(extension[1:])]
}

// ByContent detects the media type from the first SniffLength bytes of content, and returns "" if
// it is unknown. The result has no charset parameter.
func ByContent(head []byte) string {
	if len(head) == 0 {
		return ""
	}
	found := http.DetectContentType(head[:min(len(head), SniffLength)])
	if found == "application/octet-stream" {
		return ""
	}
	found, _, _ = strings.Cut(found, ";")
	return found
}
