package localcmd

import (
	"encoding/json"
	"fmt"
	"math"
	"path"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// foreignEntry is one line of another tool's listing.
type foreignEntry struct {
	name            string // ends with a slash if isDir is set
	size            int64
	class           string    // the storage class of an object
	modified        time.Time // zero for a folder
	isDir, isBucket bool
}

// listStyle formats the lines of a listing, and keeps its totals.
type listStyle struct {
	style              string
	columns, separator string // for the style lsf
	human, summarize   bool
	asJSON             bool           // for the style mc
	root               store.Location // the listed location; zero for a whole server

	entries, objects, bytes int64
}

// folderTime is the time that rclone shows for a folder in a bucket.
var folderTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// line counts an entry, and returns its text.
func (s *listStyle) line(e foreignEntry) string {
	s.entries++
	if !e.isDir {
		s.objects, s.bytes = s.objects+1, s.bytes+e.size
	}
	if e.modified.IsZero() {
		e.modified = folderTime
	}
	e.modified = e.modified.Local()
	switch s.style {
	case "lsf":
		return s.lsfLine(e)
	case "lsd":
		return fmt.Sprintf("%12d %s %9d %s\n", -1, e.modified.Format(time.DateTime), -1, strings.TrimSuffix(e.name, "/"))
	case "lsl":
		return fmt.Sprintf("%9d %s %s\n", e.size, e.modified.Format(time.DateTime+".000000000"), e.name)
	case "lsjson":
		return s.lsjsonLine(e)
	case "aws":
		return s.awsLine(e)
	case "mc":
		return s.mcLine(e)
	}
	return ""
}

func (s *listStyle) lsfLine(e foreignEntry) string {
	if e.isDir {
		e.size = -1
	}
	var fields []string
	for _, column := range s.columns {
		switch column {
		case 'p':
			fields = append(fields, e.name)
		case 's':
			fields = append(fields, fmt.Sprint(e.size))
		case 't':
			fields = append(fields, e.modified.Format(time.DateTime))
		}
	}
	return strings.Join(fields, s.separator) + "\n"
}

func (s *listStyle) lsjsonLine(e foreignEntry) string {
	name := strings.TrimSuffix(e.name, "/")
	text, _ := json.Marshal(map[string]any{ // These values cannot fail to encode.
		"Path": name, "Name": path.Base(name), "Size": e.size, "ModTime": e.modified.Format(time.RFC3339Nano), "IsDir": e.isDir,
	})
	if s.entries == 1 {
		return "[\n" + string(text)
	}
	return ",\n" + string(text)
}

func (s *listStyle) awsLine(e foreignEntry) string {
	switch {
	case e.isBucket:
		return fmt.Sprintf("%s %s\n", e.modified.Format(time.DateTime), strings.TrimSuffix(e.name, "/"))
	case e.isDir:
		return fmt.Sprintf("%30s %s\n", "PRE", e.name)
	}
	return fmt.Sprintf("%s %10s %s\n", e.modified.Format(time.DateTime), s.awsSize(e.size), e.name)
}

func (s *listStyle) awsSize(size int64) string {
	switch {
	case !s.human:
		return fmt.Sprint(size)
	case size == 1:
		return "1 Byte"
	case size < 1024:
		return fmt.Sprint(size, " Bytes")
	}
	value, unit := float64(size)/1024, 0
	for math.Round(value) >= 1024 {
		value, unit = value/1024, unit+1
	}
	return fmt.Sprintf("%.1f %ciB", value, "KMGTPE"[unit])
}

func (s *listStyle) mcLine(e foreignEntry) string {
	kind, class := "file", " "+e.class
	if e.isDir {
		kind, class = "folder", ""
	}
	if s.asJSON {
		text, _ := json.Marshal(map[string]any{ // These values cannot fail to encode.
			"status": "success", "type": kind, "lastModified": e.modified.Format(time.RFC3339Nano), "size": e.size, "key": e.name,
		})
		return string(text) + "\n"
	}
	return fmt.Sprintf("[%s]%7s%s %s\n", e.modified.Format(time.DateTime+" MST"), mcSize(e.size), class, e.name)
}

func mcSize(size int64) string { return strings.ReplaceAll(humanize.IBytes(uint64(size)), " ", "") }

// footer returns the text that follows the last entry.
func (s *listStyle) footer() string {
	switch {
	case s.style == "lsjson" && s.entries == 0:
		return "[\n]\n"
	case s.style == "lsjson":
		return "\n]\n"
	case s.style == "du":
		noun := "objects"
		if s.objects == 1 {
			noun = "object"
		}
		return fmt.Sprintf("%s\t%d %s\t%s\n", mcSize(s.bytes), s.objects, noun, path.Join(s.root.Bucket, s.root.Path))
	case !s.summarize:
		return ""
	case s.asJSON:
		return fmt.Sprintf(`{"totalObjects":%d,"totalSize":%d}`+"\n", s.entries, s.bytes)
	case s.style == "mc":
		return fmt.Sprintf("\nTotal Size: %s\nTotal Objects: %d\n", humanize.IBytes(uint64(s.bytes)), s.entries)
	}
	return fmt.Sprintf("\nTotal Objects: %d\n   Total Size: %s\n", s.objects, s.awsSize(s.bytes))
}
