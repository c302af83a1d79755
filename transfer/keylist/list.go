// Package keylist reads the lists of keys or URLs that a job can use instead of listing its source.
// A [List] parses and validates a [Text], which is a local file, an object, or segments in the
// spool. An [Entry] is a line of the lists that a scan writes for its copy tasks. Packages
// listformat and urlformat convert other formats to the one read here.
//
// This package is not a supported API; only api/client is.
package keylist

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// List is a text that lists a job's objects, one per line.
type List struct {
	Text Text
	URLs bool // parse lines with ParseURLLine instead of ParseKeyLine
	// Previewed holds Listed and the line counts after Engine.Preview has read the list.
	Previewed tally.Counts
}

// Parse reads one line of the list. It returns false for a line that names no object.
func (l *List) Parse(text string) (Line, bool, error) {
	if l.URLs {
		return ParseURLLine(text)
	}
	return ParseKeyLine(text)
}

// LineCounts returns the contribution of one line to the line counts. If the line names an object,
// the caller must also add it to Listed.
func (l *List) LineCounts(text string) tally.Counts {
	c := tally.Counts{Lines: 1}
	switch listformat.KindOf(text, l.URLs) {
	case listformat.Blank:
		c.Blanks = 1
	case listformat.Comment:
		c.Comments = 1
	case listformat.Header:
		c.Headers = 1
	case listformat.Continued:
		c.Continued = 1
	}
	return c
}

// FormatBound returns the task bound for the line that starts at the given offset in the given
// version of the text. Such bounds let a list be split between tasks like a key range, and keep a
// task from continuing in a different version. A bound consists of the offset and a hash of the
// version, each as 16 hexadecimal digits, separated by ".".
func FormatBound(at int64, version string) string {
	hash := sha256.Sum256([]byte(version))
	return fmt.Sprintf("%016x.%x", at, hash[:8])
}

// ParseBound returns the offset in a bound. It fails if the bound belongs to another version of the
// text.
func ParseBound(bound, version string) (int64, error) {
	digits, _, _ := strings.Cut(bound, ".")
	at, err := strconv.ParseInt(digits, 16, 64)
	if err != nil || at < 0 {
		return 0, fmt.Errorf("invalid list position %q", bound)
	}
	if bound != FormatBound(at, version) {
		return 0, changedError()
	}
	return at, nil
}

// Summary describes the contents of a valid list.
type Summary struct {
	Lines int64 // the number of lines that name an object
	Bytes int64 // the sum of the sizes given in the list
	// ObjectURLs is the number of lines that are an ObjectURL. It is 0 for a list that starts with "# keys".
	ObjectURLs int64
	// Version is the version of the text that was read, as returned by Text.Stat.
	Version string
	// Doubts holds the lines that were ignored but may have been intended to name an object.
	Doubts listformat.Doubts
}

// Error reports the problems in a list.
type Error struct {
	Problems []string // the first few problems, each with its line number
	More     int64    // the number of further problems
	// Duplicates is true if a key occurs more than once. See List.WithoutRepeats.
	Duplicates bool
}

// Error returns the problems as a single line.
func (e *Error) Error() string {
	text := strings.Join(e.Problems, "; ")
	if e.More > 0 {
		text += fmt.Sprintf("; and %d more", e.More)
	}
	return text
}

const maxListProblems = 5

// abandonAfter is the number of bad or repeated lines after which Check stops reading, so that a
// large file that is not a list is rejected quickly.
const abandonAfter = 100_000

func (e *Error) add(line int64, format string, args ...any) {
	if len(e.Problems) == maxListProblems {
		e.More++
		return
	}
	e.Problems = append(e.Problems, fmt.Sprintf("line %d: ", line)+fmt.Sprintf(format, args...))
}

// Check reads and validates the whole list. It returns an *Error for malformed lines and duplicate
// keys. It uses little memory regardless of the list's length, but needs 24 bytes of temporary
// files per line in dir, or in the system's temporary directory if dir is "". It removes those
// files before it returns.
func (l *List) Check(ctx context.Context, dir string) (sum Summary, err error) {
	keys, err := newDuplicateFinder(dir)
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, keys.close()) }()
	size, version, err := StatStored(ctx, l.Text)
	if err != nil {
		return sum, err
	}
	sum.Version = version
	if err := listformat.CheckSize(size); err != nil {
		return sum, formatError(err)
	}
	r, err := l.Text.Open(ctx, sum.Version, 0)
	if err != nil {
		return sum, err
	}
	defer r.Close()
	bad := &Error{}
	lines, verbatim := NewLineReader(r, 0), false
	for number := int64(1); bad.More+keys.found < abandonAfter; number++ {
		text, err := lines.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if errors.Is(err, ErrLineTooLong) {
			bad.add(number, "%v", err)
			return sum, bad // the rest of the list cannot be split into lines
		}
		if err != nil {
			return sum, readError(err)
		}
		if err := listformat.CheckSize(lines.Offset); err != nil { // Conversion may have enlarged the text.
			return sum, formatError(err)
		}
		sum.Doubts.Note(number, text)
		verbatim = verbatim || number == 1 && listformat.IsVerbatim(text)
		line, ok, err := l.Parse(text)
		if err := cmp.Or(checkComment(text), err); err != nil {
			bad.add(number, "%v", err)
		} else if ok {
			sum.Lines++
			if _, isURL := ParseObjectURL(text); isURL && !verbatim {
				sum.ObjectURLs++
			}
			sum.Bytes += max(0, line.Size)
			if err := keys.add(line.Key, number); err != nil {
				return sum, err
			}
		}
		if number%1024 == 0 && ctx.Err() != nil {
			return sum, context.Cause(ctx)
		}
	}
	if err := keys.find(func(line, first int64) {
		bad.Duplicates = true
		bad.add(line, "duplicates the key on line %d; remove one of the two lines", first)
	}); err != nil {
		return sum, err
	}
	if len(bad.Problems) > 0 {
		return sum, bad
	}
	return sum, nil
}

// readError returns a conversion problem unchanged, and adds context to other errors.
func readError(err error) error {
	if bad, ok := errors.AsType[*Error](err); ok {
		return bad
	}
	return fmt.Errorf("read the list: %w", err)
}

// checkComment rejects a comment that probably hides a key. The scan does not repeat this check, so a
// list that is already stored in a job remains readable.
func checkComment(text string) error {
	if strings.HasPrefix(text, "#") && strings.Contains(strings.TrimRight(text, "\r"), "\r") {
		return errors.New("the comment contains a carriage return, which would hide the text after it; end every line with LF or CRLF")
	}
	return nil
}
