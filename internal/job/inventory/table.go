package inventory

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// table is a CSV file that comes without a manifest: a data file of an inventory, or a manifest of
// S3 Batch Operations, whose rows have a bucket, a URL-encoded key and optionally a version ID
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/batch-ops-create-job.html).
//
// Such a file does not declare its format, and a key may contain commas. A first pass over the whole
// file therefore collects evidence. It ends at the first line of an ordinary list. If the rows can
// be read in several ways, some of them are then looked up in the source; see reading.go.
type table struct {
	scope     Scope
	columns   layout
	stated    string // the first line, if it states the format
	misstated string // the first line, if it names an unknown format
	header    string // "" if there is none
	width     int    // the number of cells in the header
	wide      bool   // the header has further columns, such as a size, but does not mark old versions
	quoted    bool   // there is no header, and the cells are quoted as in an inventory
	report    bool   // the file is part of the completion report of a Batch job

	rows     int64
	bucket   string // the bucket of the first row
	mixed    bool   // the rows name several buckets
	matching int64  // the number of rows that name the source's bucket
	samples  []sample
	kinds    map[rowKind]int // the number of samples of each kind

	reading reading
}

// certainRows is the number of rows with the source's bucket after which a line that does not fit
// may be an error, and no longer proves that the file is an ordinary list.
const certainRows = 16

var (
	bucketName = lazyre.New(`^[A-Za-z0-9][\w.-]{1,254}$`)
	cosAppID   = lazyre.New(`^1\d{9}$`)
	// versionID matches the third cell of a quoted row if it is not a size, time, ETag or class.
	versionID = lazyre.New(`^[\w.+/=-]{32,}$`)
	etag      = lazyre.New(`^[0-9a-fA-F]{32}(-\d+)?$`)
	// property matches a size, time or storage class, which may also precede two boolean columns.
	property = lazyre.New(`(?i)^(\d+|\d{4}-\d\d-\d\d[T ].*|IA|(MAZ_)?(STANDARD|INTELLIGENT|GLACIER|ONEZONE)\w*|\w*ARCHIVE)$`)

	errNoTable = errors.New("not a table of buckets and keys")
)

// surveyTable returns the table in file, or nil if file is to be read as an ordinary list. It may
// add warnings to s in either case.
func surveyTable(ctx context.Context, file io.Reader, s *selection) (*table, error) {
	t := &table{scope: s.scope, kinds: map[rowKind]int{}}
	misfit := eachLine(ctx, file, t.survey)
	if t.misstated != "" {
		s.warnf("the list's first line %.70q is treated as a comment; the formats are manifest, query and table", t.misstated)
	}
	switch {
	case misfit != nil && !isInvalid(misfit) && !errors.Is(misfit, errNoTable):
		return nil, misfit
	case t.stated == formatManifest || t.stated == formatQuery:
		if errors.Is(misfit, errNoTable) {
			return nil, invalid("the list starts with %q, but has no bucket and key columns", t.stated)
		}
	case misfit != nil && (t.matching < certainRows || t.lenient()), !t.plausible():
		return nil, nil // Package listformat reads the list, or reports what is wrong with it.
	}
	warning, err := t.choose(ctx)
	if err != nil {
		return nil, err
	}
	if warning != "" {
		s.warnf("%s", warning)
	}
	if t.reading.line {
		return nil, nil
	}
	t.configure(s)
	if t.wide && !t.reading.whole && !t.scope.InPlace {
		return nil, nil // Package listformat also reads the sizes.
	}
	return t, misfit
}

// plausible reports whether there is any reason to take the first column for a bucket.
func (t *table) plausible() bool {
	switch {
	case t.rows == 0:
		return false
	case t.stated != "", t.header != "", t.report, t.matching > 0, t.scope.Bucket == "":
		return true
	}
	return t.quoted && !t.mixed && !t.scope.InPlace
}

// lenient reports whether the table describes objects, and does not ask for specific versions.
func (t *table) lenient() bool { return t.header != "" || t.quoted || t.report }

// passThrough returns the line of the key list for a line that is not a row.
func (t *table) passThrough(line string, inBody bool) (text string, ok bool) {
	switch {
	case strings.Trim(line, " \t,") == "":
		return "", true
	case line == t.header:
		return listformat.HeaderLine, true
	}
	return line, line[0] == '#' && (t.header == "" || !inBody)
}

func (t *table) survey(rows *listformat.Rows, line string) error {
	if rows.Number() == 1 && listformat.IsVerbatim(line) {
		return errNoTable
	}
	if rows.Number() == 1 && isQshell(line) {
		return errQshell
	}
	if text := strings.TrimSpace(line); rows.Number() == 1 && (text == formatManifest || text == formatQuery || text == formatTable) {
		t.stated = text
	} else if rows.Number() == 1 && strings.HasPrefix(text, "# format:") {
		t.misstated = text
	}
	if _, ok := t.passThrough(line, true); ok {
		return nil
	}
	cells, err := rows.Split(line)
	if err != nil {
		return invalid("%v", err)
	}
	if t.rows == 0 && t.header == "" {
		if err := t.chooseLayout(line, cells); err != nil || t.header != "" {
			return err
		}
	}
	r, err := t.columns.row(cells)
	switch {
	case err != nil:
		return err
	case r.bucket == "" || r.bucket != t.bucket && !bucketName.MatchString(r.bucket):
		return invalid("%.70q is not the name of a bucket", r.bucket)
	case t.header != "" && len(cells) > t.width:
		return invalid("the row has more cells than the header; put a key that contains a comma in double quotes")
	case !t.lenient() && !t.columns.has(colLatest) && (len(cells) > 3 || strings.Contains(line, "\t")):
		return invalid("expected a bucket, a key and optionally a version ID; write a comma in a key as %%2C")
	}
	t.note(r, line)
	return nil
}

// chooseLayout determines the columns from the first line.
func (t *table) chooseLayout(line string, cells []string) error {
	if len(cells) < 2 {
		return errNoTable
	}
	if named := layoutOf(cells...); named.has(colBucket) && named.has(colKey) {
		if strings.Contains(line, ", ") {
			return errNoTable // It is an ordinary table.
		}
		isBatch := len(cells) == 2 || len(cells) == 3 && named.has(colVersion)
		t.wide = !isBatch && !named.has(colLatest) && !named.has(colMarker)
		t.header, t.columns, t.width = line, named, len(cells)
		return nil
	}
	if listformat.IsHeader(line) {
		return errNoTable
	}
	t.quoted = line[0] == '"' && strings.Contains(line, `","`) && line[len(line)-1] == '"'
	names := []string{"Bucket", "Key"}
	if t.quoted && len(cells) > 2 && cosAppID.MatchString(cells[0]) && bucketName.MatchString(cells[1]) && cells[0] != t.scope.Bucket {
		names = []string{"Appid", "Bucket", "Key"}
	}
	t.columns = layoutOf(append(names, t.versionColumns(cells[len(names):])...)...)
	return nil
}

// versionColumns names the columns that describe a version, given the cells after the first key.
func (t *table) versionColumns(rest []string) []string {
	// The rows of a completion report continue with a version ID, the task's status and its result
	// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/batch-ops-examples-reports.html).
	t.report = len(rest) >= 5 && (rest[1] == "succeeded" || rest[1] == "failed")
	switch {
	case len(rest) >= 3 && isBool(rest[1]) && isBool(rest[2]) && !property.MatchString(rest[0]) && !etag.MatchString(rest[0]):
		return []string{"VersionId", "IsLatest", "IsDeleteMarker"}
	case !t.quoted, t.report, len(rest) == 1 && versionID.MatchString(rest[0]) && !etag.MatchString(rest[0]):
		return []string{"VersionId"}
	}
	return nil
}

// note records the evidence in one row, whose key is not yet decoded.
func (t *table) note(r row, line string) {
	if t.rows == 0 {
		t.bucket = r.bucket
	}
	t.rows++
	t.mixed = t.mixed || r.bucket != t.bucket
	if t.scope.names(r.bucket, r.appID) {
		t.matching++
	}
	t.keepSample(r, line)
}

// configure adapts the selection to the reading, and warns if the rows name other buckets.
func (t *table) configure(s *selection) {
	s.everyLine, s.lenient = true, t.lenient()
	if !t.reading.whole {
		s.scope.Prefix = ""
	}
	byHand := t.stated == "" && (t.header != "" || t.quoted)
	s.anyBucket = !t.reading.whole || byHand && t.matching == 0
	switch {
	case !s.anyBucket || t.stated != "":
	case t.mixed:
		s.warnf("the rows name several buckets, but every key is read from the source")
	case t.matching == 0 && s.scope.knowsBucket():
		s.warnf("the rows name the bucket %q, but the keys are read from %q", t.bucket, s.scope.Bucket)
	}
}

// read passes the rows of the table to s.
func (t *table) read(ctx context.Context, files Files, s *selection) error {
	file, err := files.Open(ctx, files.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	inBody := false
	return eachLine(ctx, file, func(rows *listformat.Rows, line string) error {
		if text, ok := t.passThrough(line, inBody); ok {
			inBody = inBody || line == t.header
			return s.write(text)
		}
		r, err := parseRow(rows, line, &t.columns)
		if err == nil && t.reading.decode {
			r.key, err = decodeKey(r.key)
		}
		if err != nil {
			return err
		}
		return s.add(r)
	})
}

func parseRow(rows *listformat.Rows, line string, columns *layout) (row, error) {
	cells, err := rows.Split(line)
	if err != nil {
		return row{}, invalid("%v", err)
	}
	return columns.row(cells)
}

// eachLine calls visit for each line of a CSV file, and adds the line number to its errors.
func eachLine(ctx context.Context, file io.Reader, visit func(rows *listformat.Rows, line string) error) error {
	rows, err := listformat.NewRows(file)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		line, err := rows.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := visit(rows, line); err != nil {
			if bad, ok := errors.AsType[*listformat.Error](err); ok {
				bad.Line = rows.Number()
			}
			return err
		}
	}
	return context.Cause(ctx)
}
