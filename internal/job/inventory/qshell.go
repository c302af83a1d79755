package inventory

import (
	"context"
	"errors"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// Qiniu's "qshell listbucket" and "listbucket2" print an object's whole key, size, hash, upload time in
// units of 100 ns and MIME type, and optionally its storage class and owner, separated by tabs
// (https://github.com/qiniu/qshell/blob/master/docs/listbucket2.md). With --readable, the size has a unit.
var (
	qshellRow    = lazyre.New(`^(.+?)\t\d[\d.]* ?[KMGTP]?B?\t[\w=-]{28,}\t\d{17}\t[^\t]*(\t[^\t]*){0,2}$`)
	qshellHeader = lazyre.New(`^Key\t(File)?Size\tHash\tPutTime\tMimeType(\t\w+){0,2}\t?$`)
)

// errQshell ends the survey of a table that turns out to be the output of qshell.
var errQshell = errors.New("the output of qshell")

// isQshell reports whether the first line of a list was written by qshell.
func isQshell(line string) bool { return qshellRow.MatchString(line) || qshellHeader.MatchString(line) }

// errFirstRow stops reading after the first row.
var errFirstRow = errors.New("read the first row")

// isQshellTable reports whether a list from qshell is to be read as an ordinary table, whose keys are
// relative to the source. That is the case if it has a header, and its first key is found that way.
func isQshellTable(ctx context.Context, files Files, scope Scope) (bool, error) {
	if scope.Prefix == "" || scope.InPlace {
		return false, nil
	}
	file, err := files.Open(ctx, files.Path)
	if err != nil {
		return false, err
	}
	defer file.Close()
	key := ""
	err = eachLine(ctx, file, func(rows *listformat.Rows, line string) error {
		if rows.Number() == 1 && qshellHeader.MatchString(line) {
			return nil
		}
		if rows.Number() > 1 {
			key, _, _ = strings.Cut(line, "\t")
		}
		return errFirstRow
	})
	switch {
	case err != nil && !errors.Is(err, errFirstRow):
		return false, err
	case key == "":
		return false, nil
	}
	found, unreachable := scope.Has(ctx, key)
	if unreachable != nil {
		found = !strings.HasPrefix(key, scope.Prefix) // As a whole key, it would be outside the source.
	}
	return found, nil
}

// readQshell passes the rows of a list from qshell to s. The format has no comments.
func readQshell(ctx context.Context, files Files, s *selection) error {
	file, err := files.Open(ctx, files.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	s.everyLine = true
	return eachLine(ctx, file, func(_ *listformat.Rows, line string) error {
		switch {
		case line == "":
			return s.write("")
		case qshellHeader.MatchString(line): // Lists that were appended to each other have several.
			return s.write(listformat.HeaderLine)
		}
		cells := qshellRow.FindStringSubmatch(line)
		if cells == nil {
			return invalid("the list starts like the output of qshell listbucket, but this line does not have " +
				"its columns; remove or complete the line")
		}
		return s.add(row{key: cells[1]})
	})
}
