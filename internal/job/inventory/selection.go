package inventory

import (
	"fmt"
	"io"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/keylist"
)

// maxKey is the maximum length of a key in bytes. Its base64 form still fits in a line of a list.
const maxKey = 8 << 10

// row is one row of an inventory or a Batch manifest.
type row struct {
	bucket  string // "" if the list has no such column
	appID   string // the account number, which COS appends to the names of buckets
	key     string // the whole key, decoded
	version string // the version ID, unless the row says whether it is the current one
	old     bool   // the row is for a noncurrent version or a delete marker
}

// names reports whether the bucket of a row or manifest is the source's.
func (s Scope) names(bucket, appID string) bool {
	return bucket == s.Bucket || appID != "" && bucket+"-"+appID == s.Bucket
}

// knowsBucket reports whether the source's bucket can be compared with those in a list. It cannot
// for a directory or for the alias of an access point.
func (s Scope) knowsBucket() bool { return s.Bucket != "" && !strings.HasSuffix(s.Bucket, "-s3alias") }

// selection writes the keys of the rows that are within the source, and counts the other rows.
type selection struct {
	scope Scope
	out   io.Writer
	// everyLine replaces each skipped row with a comment, so that line numbers are preserved.
	everyLine bool
	// lenient is set for the tables that are also valid as ordinary lists. Rows that may not mean
	// the source's current objects then cause a warning instead of an error.
	lenient   bool
	anyBucket bool // the bucket column is ignored

	first                                          string // the bucket of the first row
	kept, old, elsewhere, outside, root, versioned int64
	warnings                                       []string
}

func (s *selection) warnf(format string, args ...any) {
	s.warnings = append(s.warnings, fmt.Sprintf(format, args...))
}

// useCut makes the list's cut option, if any, the prefix to remove.
func (s *selection) useCut() {
	if s.scope.Cut != "" {
		s.scope.Prefix = strings.TrimSuffix(strings.TrimPrefix(s.scope.Cut, "/"), "/") + "/"
	}
}

func (s *selection) write(line string) error {
	_, err := io.WriteString(s.out, line+"\n")
	return err
}

func (s *selection) skip(count *int64, comment string) error {
	*count++
	if !s.everyLine {
		return nil
	}
	return s.write(comment)
}

// add selects or skips one row.
func (s *selection) add(r row) error {
	if s.first == "" {
		s.first = r.bucket
	}
	checked := r.bucket != "" && !s.anyBucket
	key, within := strings.CutPrefix(r.key, s.scope.Prefix)
	switch {
	case r.key == "":
		return invalid("the key is empty")
	case len(r.key) > maxKey:
		return invalid("the key is longer than %d bytes", maxKey)
	case checked && s.scope.knowsBucket() && !s.scope.names(r.bucket, r.appID):
		return s.skip(&s.elsewhere, "# (another bucket)")
	case checked && !s.scope.knowsBucket() && r.bucket != s.first:
		return invalid("the list names the buckets %.70q and %.70q, and the source could be either; "+
			"keep only the rows of one bucket", s.first, r.bucket)
	case !within:
		return s.skip(&s.outside, "# (outside the source)")
	case key == "":
		return s.skip(&s.root, "# (the marker of the source itself)")
	case r.old:
		return s.skip(&s.old, "# (an old version)")
	case r.version == "":
	case !s.lenient && r.version != "null": // All objects in a bucket without versioning have this ID.
		return invalid("the row names a specific version of %.100q, but only current versions can be copied; "+
			"to copy those, remove the version column", r.key)
	default:
		s.versioned++
	}
	s.kept++
	return s.write(keylist.EncodeKey(key))
}

// finish reports the skipped rows. It fails if all rows were skipped.
func (s *selection) finish() error {
	var skipped []string
	for _, reason := range []struct {
		rows int64
		text string
	}{
		{s.old, "for old versions and delete markers"},
		{s.elsewhere, fmt.Sprintf("for buckets other than %q", s.scope.Bucket)},
		{s.outside, fmt.Sprintf("outside the prefix %q", s.scope.Prefix)},
		{s.root, "for the directory marker of the source itself"},
	} {
		if reason.rows > 0 {
			skipped = append(skipped, display.Plural(reason.rows, "row", "rows")+" "+reason.text)
		}
	}
	switch {
	case len(skipped) > 0 && s.kept == 0:
		return invalid("the list names no current object of the source: it has only %s", strings.Join(skipped, ", and "))
	case len(skipped) > 0:
		s.warnf("skipped %s", strings.Join(skipped, ", and "))
	}
	if s.versioned > 0 {
		s.warnf("ignored the version ID in %s; the current version of each object is used", display.Plural(s.versioned, "row", "rows"))
	}
	return nil
}
