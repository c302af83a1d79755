package listformat

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// converter converts text in another format to the list format.
type converter func(io.Reader) io.Reader

// foreignFormats lists output formats of other tools that are easily mistaken for a key list.
var foreignFormats = []struct {
	like  *lazyre.Regexp
	what  string
	which string
}{
	{lazyre.New(`^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d +\d+ \S| +PRE \S)`), `the output of "aws s3 ls"`,
		"keys only, as printed by: aws s3api list-objects-v2 --query 'Contents[].[Key]' --output text"},
	{lazyre.New(`^ *\d+ \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+ \S`), `the output of "rclone lsl"`, "paths only, as printed by: rclone lsf -R --files-only"},
	{lazyre.New(`^( {8}\d| {7}\d\d| {6}\d{3}| {5}\d{4}| {4}\d{5}| {3}\d{6}|  \d{7}| \d{8}|\d{9,}) \S`), `the output of "rclone ls"`,
		"paths only, as printed by: rclone lsf -R --files-only"},
	{lazyre.New(`^([0-9a-fA-F]{32}|[0-9a-fA-F]{40}|[0-9a-fA-F]{56,128}) [ *]\S`), "a list of checksums", "file names only; for MD5, extract them with: cut -c 35-"},
	{lazyre.New(`^([-dl][-rwxsStT]{9}[.+@]? +\d+ |total \d+$)`), `the output of "ls -l"`, "file names only, as printed by: find . -type f"},
	{lazyre.New(`^\d+;[^;\t]+$`), `the output of "rclone lsf" with sizes`, "paths only, as printed by: rclone lsf -R --files-only"},
	{lazyre.New(`^(MD5|SHA[-0-9]+|BLAKE\w+|RMD160) ?\(.+\) = [0-9a-fA-F]{32,128}$`), "a list of checksums",
		"file names only; extract them with: sed 's/^[^(]*(//; s/) = [^ ]*$//'"},
	{lazyre.New(`^(LastModified +Size\(B\) |\d{4}-\d\d-\d\d \d\d:\d\d:\d\d [-+]\d{4} \w+ +\d+ |Object Number is: |\d+\.\d+\(s\) elapsed)`),
		`the output of "ossutil ls"`, "keys only, without the bucket; ossutil ls -s prints just the URL of each object"},
	{lazyre.New(`^( *\d+  \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ  gs://|TOTAL: )`), `the output of "gsutil ls -l"`, "keys only, without the bucket"},
	{lazyre.New(`^\[\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \w+\] `), `the output of "mc ls"`, "keys only, without the bucket"},
	{lazyre.New(`^\d{4}-\d\d-\d\d \d\d:\d\d +(\d+|DIR) +s3://`), `the output of "s3cmd ls"`, "keys only, without the bucket"},
	{lazyre.New(`^\.(/|$)`), `the output of "find", including directories`, "files only, as printed by: find . -type f"},
	{lazyre.New(`[ \x{a0}\x{3000}]$`), "keys with trailing spaces", "no trailing spaces"},
	{lazyre.New(`^[^\t,;]+, *\d+ *$`), "comma-separated keys and sizes", `a tab as the separator, or the header line "key,size"`},
	{lazyre.New(`^[^\t,;]+; *\d+ *$`), "semicolon-separated keys and sizes", `a tab as the separator, or the header line "key;size"`},
	{lazyre.New(`^[^\t,;]*[^\t,; ][,;]$`), "a table whose second column is empty", "no trailing comma or semicolon"},
	{lazyre.New(`^'[^']+'$`), "keys in single quotes", "double quotes or no quotes"},
}

// looksLike is the error format for a list in a foreign format. Its arguments are the detected
// format and the expected one.
const looksLike = `the list looks like %s; expected %s` + verbatimHint

// verbatimHint is appended to errors for lists that may be correct despite their appearance.
const verbatimHint = ` (to read every line literally, start the list with the line "# keys")`

// document matches the first line of a JSON or XML document.
var document = lazyre.New(`^(\[$|\[ *[{"]|\{$|\{ *"|<\?xml |<ListBucketResult)`)

// failedRow matches a line in osstransfer's lists of failed objects: key, size and reason.
var failedRow = lazyre.New(`^[^\t]+\t\d+\t[^\t]*$`)

// separatorLine matches the line above the header in which a spreadsheet declares its separator.
var separatorLine = lazyre.New(`^sep=.$`)

// recognize detects a list's format and returns its converter, or nil if it needs no conversion. It
// returns an error for an unsupported format.
func recognize(s sample) (converter, error) {
	if len(s.lines) == 0 {
		if slices.ContainsFunc(s.encoded, failedRow.MatchString) {
			return withoutReason, nil
		}
		return nil, nil
	}
	if n := slices.IndexFunc(s.lines, hasNUL); n >= 0 {
		return nil, lineError(s.numbers[n], "the list has NUL bytes, so it is not plain UTF-8 text; "+
			`save UTF-16 with a byte order mark, and run "find" without -print0`)
	}
	if t := parseHeader(s.lines[0]); t != nil {
		return t.convert, nil
	}
	if len(s.lines) > 1 && s.numbers[0] == 1 && separatorLine.MatchString(s.lines[0]) {
		if t := parseHeader(s.lines[1]); t != nil {
			return t.convert, nil
		}
	}
	if n := lateHeader(s.lines); n > 0 {
		return nil, lineError(s.numbers[n], "the header must be the first line; remove the lines above it"+verbatimHint)
	}
	if document.MatchString(s.lines[0]) {
		return nil, s.errorf(`the list looks like a JSON or XML document; expected one key per line, as printed by "rclone lsf -R --files-only"`)
	}
	switch {
	case s.all(isInventory) && s.sameBucket():
		return inventory, nil
	case s.all(isQuoted):
		return unquoted, nil
	case s.all(func(line string) bool { return strings.HasPrefix(line, "./") }):
		return withoutDot, nil
	}
	if s.all(failedRow.MatchString) {
		return withoutReason, nil
	}
	for _, p := range foreignFormats {
		if s.all(p.like.MatchString) {
			return nil, s.errorf(looksLike, p.what, p.which)
		}
	}
	return nil, nil
}

func hasNUL(line string) bool { return strings.Contains(line, "\x00") }

// lateHeader returns the index of a table header that follows title lines, or 0 if there is none.
// The header must name two columns and be followed by more lines.
func lateHeader(lines []string) int {
	const maxTitleLines = 5 // the maximum number of lines above the header
	for i := 1; i <= maxTitleLines && i+1 < len(lines); i++ {
		if parseHeader(lines[i]) != nil && !strings.Contains(lines[i], "\t") {
			return i
		}
	}
	return 0
}

func isQuoted(line string) bool {
	return len(line) > 2 && line[0] == '"' && line[len(line)-1] == '"' && !strings.Contains(strings.ReplaceAll(line[1:len(line)-1], `""`, ""), `"`)
}

// isInventory reports whether line is a row of an S3 or OSS inventory, in which all cells are
// quoted and the bucket and key come first
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/storage-inventory-location.html).
func isInventory(line string) bool {
	return strings.HasPrefix(line, `"`) && strings.Contains(line, `","`) && line[len(line)-1] == '"'
}

func (s sample) sameBucket() bool {
	bucket, _, _ := strings.Cut(s.lines[0], ",")
	return !strings.ContainsAny(bucket, "/ ") && s.all(func(line string) bool { return strings.HasPrefix(line, bucket+",") })
}

// CheckUnconverted examines the start of a list that will be read without conversion. It returns an
// *Error if the list would be misread. If NewFormed would convert or reject the list, but its lines could
// also be literal keys, it sets the result doubtful instead.
func CheckUnconverted(list io.Reader) (doubtful bool, err error) {
	head, err := peek(bufio.NewReaderSize(list, sampleSize), sampleSize)
	if err != nil {
		return false, err
	}
	complete := len(head) < sampleSize
	head = bytes.TrimPrefix(head, []byte(byteOrderMark))
	if _, plain, err := openText(bytes.NewReader(head), ""); err == nil && !plain {
		return false, lineError(0, "the list is not plain UTF-8 text with LF or CRLF line endings")
	}
	s := sampleOf(head, complete)
	convert, err := recognize(s)
	switch {
	case convert == nil && err == nil:
		return false, nil
	case slices.ContainsFunc(s.lines[:min(2, len(s.lines))], IsHeader) || lateHeader(s.lines) > 0:
		return false, s.errorf("the list is a table with a header" + verbatimHint)
	case slices.ContainsFunc(s.lines, hasNUL):
		return false, err
	}
	return true, nil
}

// HasColumns reports whether the start of a list shows that its lines hold more than a name each: it
// is a table with a header, every line is quoted, or a line has a size after a tab.
func HasColumns(text []byte) bool {
	s := sampleOf(text[:min(len(text), sampleSize)], len(text) <= sampleSize)
	if len(s.lines) > 1 && separatorLine.MatchString(s.lines[0]) {
		s.lines = s.lines[1:]
	}
	if len(s.lines) > 1 {
		if t := parseHeader(s.lines[0]); t != nil && strings.Contains(s.lines[1], t.separator) {
			return true
		}
	}
	return s.all(isQuoted) || s.all(failedRow.MatchString) || slices.ContainsFunc(s.lines, sizedRow.MatchString)
}

// sizedRow matches a line of a key list that has a size.
var sizedRow = lazyre.New(`^[^\t]+\t\d+$`)
