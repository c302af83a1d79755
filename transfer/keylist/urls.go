package keylist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"

	"github.com/bucketbrigade/brigade/transfer/internal/urlformat"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// UniqueKeysHint is the remedy for a URL whose key is taken.
const UniqueKeysHint = "to give every URL a key of its own, add an option to the list, as in urllist:FILE?key_style=unique"

// URLList is a list of URLs that has been converted to the format of ParseURLLine.
type URLList struct {
	Text     Text  // a temporary file, which the caller must close
	Lines    int64 // the number of lines that name an object or are invalid
	Repeats  int64 // the number of further lines that repeat an earlier one
	Warnings []string

	invalid      int64
	firstInvalid int64  // the number of the first invalid line
	firstProblem string // its Problem
}

// CheckURLOptions validates the options of a urllist location that say how to read the list.
func CheckURLOptions(options url.Values) error {
	_, err := urlformat.ReadOptions(options)
	return err
}

// ConvertURLs reads a list of URLs in any supported form. A line that is malformed, or whose key an
// earlier line has, becomes an invalid line. The error is an *Error if the list as a whole is refused.
// Like List.Check, ConvertURLs uses temporary files instead of memory.
func ConvertURLs(ctx context.Context, file io.Reader, options url.Values) (*URLList, error) {
	o, err := urlformat.ReadOptions(options)
	if err != nil {
		return nil, err
	}
	keys, err := newDuplicateFinder("")
	if err != nil {
		return nil, err
	}
	defer func() { _ = keys.close() }() // removes temporary files only
	list := &URLList{}
	list.Text, err = TempText(ctx, func(w io.Writer) (err error) {
		var text []byte
		list.Warnings, err = urlformat.Read(file, o, func(r *urlformat.Row) error {
			text = appendRow(text[:0], r)
			if err := list.count(r, keys); err != nil {
				return err
			}
			if r.Number%1024 == 0 && ctx.Err() != nil {
				return context.Cause(ctx)
			}
			_, err := w.Write(text)
			return err
		})
		return formatError(err)
	})
	if err != nil {
		return nil, err
	}
	if err := list.settleDuplicates(ctx, keys, o.UniqueKeys); err != nil {
		return nil, errors.Join(err, list.Text.Close())
	}
	if list.invalid > 0 {
		list.Warnings = append(list.Warnings, fmt.Sprintf("lines that will fail: %d in all, first on line %d: %s",
			list.invalid, list.firstInvalid, list.firstProblem))
	}
	return list, nil
}

func (u *URLList) count(r *urlformat.Row, keys *duplicateFinder) error {
	if r.Kind != listformat.Entry {
		return nil
	}
	u.Lines++
	if r.Problem != "" {
		u.noteInvalid(r.Number, r.Problem)
		return nil
	}
	return keys.add(r.Key, r.Number)
}

func (u *URLList) noteInvalid(number int64, problem string) {
	u.invalid++
	if u.invalid == 1 || number < u.firstInvalid {
		u.firstInvalid, u.firstProblem = number, problem
	}
}

// settleDuplicates leaves each key to the first line that has it. A later line is ignored if it
// repeats an earlier one, and is otherwise invalid.
func (u *URLList) settleDuplicates(ctx context.Context, keys *duplicateFinder, uniqueKeys bool) error {
	marks, err := newLineMarks()
	if err != nil {
		return err
	}
	defer marks.close()
	if err := keys.find(marks.set); err != nil || marks.isEmpty() {
		return errors.Join(err, marks.err)
	}
	list := &List{Text: u.Text, URLs: true}
	_, version, err := u.Text.Stat(ctx)
	if err != nil {
		return err
	}
	u.Repeats, err = list.markRepeats(ctx, version, marks)
	if err != nil {
		return err
	}
	remedy := UniqueKeysHint
	if uniqueKeys {
		remedy = "the lines differ only in the size or checksum, so remove the wrong one"
	}
	text, err := list.Rewrite(ctx, version, func(number int64, text string) (string, error) {
		first, err := marks.next()
		switch {
		case err != nil || first == 0:
			return text, err
		case first == repeatMark:
			return repeatedLine, nil
		}
		line, _, err := ParseURLLine(text)
		problem := fmt.Sprintf("line %d already has the same key; %s", first, remedy)
		u.noteInvalid(number, problem)
		return string(appendInvalid(nil, number, line.Origin, line.Key, problem)), err
	})
	if err != nil {
		return err
	}
	_ = u.Text.Close() // The previous temporary file is no longer needed.
	u.Text, u.Lines = text, u.Lines-u.Repeats
	return nil
}
