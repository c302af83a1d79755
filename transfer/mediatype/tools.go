package mediatype

import (
	"mime"
	"os"
	"path"
	"strings"
	"sync"
)

// The other tools look only at the name, and prefer the system's MIME tables to their own. Nodes with
// different tables may therefore disagree about rare extensions.

// LikeRclone returns the media type that rclone gives an object with this key. Text has the parameter
// charset=utf-8. See MimeTypeFromName in rclone's fs/mimetype.go.
func LikeRclone(key string) string {
	if found := mime.TypeByExtension(path.Ext(key)); strings.Contains(found, "/") {
		return found
	}
	// rclone adds the common audio and video formats if the system lacks them.
	if found := ByName(key); strings.HasPrefix(found, "audio/") || strings.HasPrefix(found, "video/") {
		return found
	}
	return "application/octet-stream"
}

// LikeAWS returns the media type that aws-cli gives the upload of a file, or "" if it sets none. A
// compressed file has the type of its content; see https://docs.python.org/3/library/mimetypes.html.
func LikeAWS(name string) string {
	switch extension := path.Ext(name); extension {
	case ".tgz", ".taz", ".tz", ".tbz2", ".txz":
		name = ".tar"
	case ".svgz":
		name = ".svg"
	case ".gz", ".Z", ".bz2", ".xz", ".br":
		name = strings.TrimSuffix(name, extension)
	}
	return pythonTypes()[strings.ToLower(strings.TrimPrefix(path.Ext(name), "."))]
}

// pythonTypes returns the system's table, which Python reads. Without one, Brigade's table stands
// in for Python's own. Package mime would prefer the desktop's database, which has other types.
var pythonTypes = sync.OnceValue(func() map[string]string {
	if text, err := os.ReadFile("/etc/mime.types"); err == nil {
		return parseTable(string(text))
	}
	return byExtension()
})
