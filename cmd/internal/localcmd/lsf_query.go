package localcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// mcQuery prints the output of mc's find and stat.
type mcQuery struct {
	location string // in the form ALIAS/BUCKET/PATH
	pattern  string // the names that find selects; "" means all
	template string // the line that find prints for an object
}

// unsupportedField matches the fields of mc's templates that find cannot fill in.
var unsupportedField = lazyre.New(`\{(url|version|"[a-z]*")\}`)

func (q *mcQuery) validate() error {
	if _, err := path.Match(q.pattern, ""); err != nil {
		return exitcode.BadFlag("name", "%v", err)
	}
	if unsupportedField.MatchString(q.template) {
		return exitcode.BadFlag("print", "only the fields {}, {base}, {dir}, {size} and {time} are supported")
	}
	return nil
}

// matches reports whether the pattern matches the last element of a key or, as in mc, equals any element.
func (q *mcQuery) matches(key string) bool {
	matched, _ := path.Match(q.pattern, path.Base(key)) // validate has checked the pattern.
	return q.pattern == "" || matched || slices.Contains(strings.Split(key, "/"), q.pattern)
}

func (q *mcQuery) find(ctx context.Context, at *browse.Location, out io.Writer) error {
	err := at.Objects(ctx, func(o *store.Object) error {
		if !q.matches(o.Key) || o.Class.Name == "GLACIER" { // mc omits that class.
			return nil
		}
		name := q.location
		if !at.IsObject() {
			name = strings.TrimSuffix(name, "/") + "/" + o.Key
		}
		fields := strings.NewReplacer("{}", name, "{base}", path.Base(name), "{dir}", path.Dir(name),
			"{size}", humanize.IBytes(uint64(max(o.Size, 0))), "{time}", mcTime(o.ModTime))
		_, err := fmt.Fprintln(out, singleLine(fields.Replace(q.template)))
		return err
	})
	return cmp.Or(err, q.checkExists(at))
}

// checkExists fails if a listed location was neither a bucket, a folder nor an object.
func (q *mcQuery) checkExists(at *browse.Location) error {
	if at.IsEmpty() && at.Place().Path != "" {
		return fmt.Errorf("%s: %w", q.location, browse.ErrNotObject)
	}
	return nil
}

// mcStat is the output of stat, with the JSON names of mc.
type mcStat struct {
	Status   string            `json:"status"`
	Name     string            `json:"name"`
	Modified time.Time         `json:"lastModified,omitzero"`
	Size     int64             `json:"size"`
	ETag     string            `json:"etag"`
	Type     string            `json:"type"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

// errFolderExists ends the listing of a folder at its first entry.
var errFolderExists = errors.New("the folder exists")

func (q *mcQuery) stat(ctx context.Context, at *browse.Location, out io.Writer, asJSON bool) error {
	s := mcStat{Status: "success", Name: path.Base(q.location), Type: "folder"}
	err := at.Objects(ctx, func(o *store.Object) error {
		if !at.IsObject() {
			return errFolderExists
		}
		s.Type, s.Modified, s.Size = "file", o.ModTime, max(o.Size, 0)
		s.ETag, s.Metadata = o.ETag, mcHeaders(o.Meta)
		return nil
	})
	if err != nil && !errors.Is(err, errFolderExists) {
		return err
	}
	if at.IsObject() && s.Type != "file" { // It has been deleted since the location was opened.
		return browse.ErrNotObject
	}
	if err := q.checkExists(at); err != nil {
		return err
	}
	if !at.IsObject() && at.Place().Path != "" {
		s.Name += "/"
	}
	if asJSON {
		return json.NewEncoder(out).Encode(s)
	}
	_, err = fmt.Fprintln(out, s.text())
	return err
}

func (s mcStat) text() string {
	var text strings.Builder
	fmt.Fprintf(&text, "Name      : %s\n", singleLine(s.Name))
	if s.Type == "file" {
		fmt.Fprintf(&text, "Date      : %s \n", mcTime(s.Modified))
		fmt.Fprintf(&text, "Size      : %-6s \n", humanize.IBytes(uint64(s.Size)))
		fmt.Fprintf(&text, "ETag      : %s \n", singleLine(s.ETag))
	}
	fmt.Fprintf(&text, "Type      : %s \n", s.Type)
	if len(s.Metadata) > 0 {
		text.WriteString("Metadata  :\n")
	}
	width := 0
	for name := range s.Metadata {
		width = max(width, len(name))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Metadata)) {
		fmt.Fprintf(&text, "  %-*s: %s \n", width, singleLine(name), singleLine(s.Metadata[name]))
	}
	return text.String()
}

// mcHeaders returns the content headers and the user metadata under their names in S3. meta may be nil.
func mcHeaders(meta *store.Metadata) map[string]string {
	if meta == nil {
		return nil
	}
	headers := map[string]string{
		"Content-Type": meta.ContentType, "Cache-Control": meta.CacheControl, "Content-Encoding": meta.ContentEncoding,
		"Content-Disposition": meta.ContentDisposition, "Content-Language": meta.ContentLanguage,
	}
	maps.DeleteFunc(headers, func(_, value string) bool { return value == "" })
	for name, value := range meta.User {
		headers[http.CanonicalHeaderKey("x-amz-meta-"+name)] = value
	}
	return headers
}

func mcTime(t time.Time) string { return t.Local().Format(time.DateTime + " MST") }

// singleLine keeps a name from forging a line or a terminal escape.
func singleLine(name string) string {
	return display.EscapeControls(strings.ReplaceAll(name, "\n", "␊"))
}
