package listformat

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// columnNames maps each column to the names that a header may use for it, in lower case and without
// spaces or punctuation. If a header has several of them, the earliest in this list wins.
var columnNames = map[string][]string{
	"key": {
		"key", "objectkey", "objectname", "object", "path", "filepath", "对象名", "对象名称", "文件路径", "路径",
		"filename", "name", "文件名", "文件名称",
	},
	"size": {"size", "bytes", "filesize", "objectsize", "contentlength", "大小", "文件大小", "对象大小"},
	// These columns are not used, but they identify a line as a header.
	"other": {
		"bucket", "etag", "lastmodified", "modified", "date", "storageclass", "class", "owner", "versionid",
		"contenttype", "type", "md5", "url", "link", "sourceurl", "链接", "网址",
	},
}

// table describes a CSV or TSV file by its header.
type table struct {
	dialect
	header  string         // the header line
	names   []cell         // the cells of the header
	columns map[string]int // the position of each column that the header has
}

// parseHeader parses line as a table header. It returns nil if line is not a header.
func parseHeader(line string) *table {
	for _, separator := range []string{",", ";", "\t"} {
		d := dialect{separator: separator, quotesAll: strings.HasPrefix(line, `"`)}
		names, err := d.split(nil, line, noMoreLines)
		if err != nil {
			continue
		}
		columns := findColumns(names)
		_, keys := columns["key"]
		if keys && len(columns) >= 2 { // A single known word may be an object's name.
			return &table{dialect: d, header: line, names: names, columns: columns}
		}
	}
	return nil
}

func findColumns(names []cell) map[string]int {
	columns, ranks := map[string]int{}, map[string]int{}
	for i, c := range names {
		name := strings.Map(func(r rune) rune {
			if strings.ContainsRune(" _-.", r) {
				return -1
			}
			return r
		}, strings.ToLower(c.text))
		for column, words := range columnNames {
			best, seen := ranks[column]
			if rank := slices.Index(words, name); rank >= 0 && (!seen || rank < best) {
				columns[column], ranks[column] = i, rank
			}
		}
	}
	return columns
}

// convert implements converter for the table.
func (t *table) convert(r io.Reader) io.Reader {
	lines := newLineScanner(r, MaxRow)
	inBody := false
	return &lineReader{next: func() (string, error) {
		line, err := lines.next()
		switch {
		case err != nil:
			return "", err
		case line == t.header: // Concatenated files repeat the header.
			inBody = true
			return keyHeader, nil
		case isBlank(line):
			return "", nil
		case !inBody && line[0] == '#': // Below the header, "#" starts a key.
			return line, nil
		case !inBody && separatorLine.MatchString(line):
			return keyHeader, nil
		}
		first := lines.number
		text, err := t.readRow(line, lines)
		if err != nil {
			return "", locate(first, err)
		}
		return text, nil
	}}
}

// locate adds a line number to err, unless it is already an *Error.
func locate(line int64, err error) error {
	if _, located := errors.AsType[*Error](err); located {
		return err
	}
	return lineError(line, "%v", err)
}

// readRow converts the row that starts with line, and reads further lines if a quoted cell spans
// them. The result has one line for each line read.
func (t *table) readRow(line string, lines *lineScanner) (string, error) {
	size := len(line)
	var further []string
	cells, err := t.split(make([]cell, 0, 16), line, func() (string, error) {
		more, err := lines.next()
		if err != nil {
			return "", err
		}
		size += 1 + len(more)
		if size > MaxRow {
			return "", quoteError("a quote is still open after %d bytes", MaxRow)
		}
		further = append(further, more)
		return more, nil
	})
	if err != nil {
		return "", err
	}
	marker := continuedLine
	if len(further) > 0 {
		switch t.judgeSpan(cells, append([]string{line}, further...)) {
		case severalRows:
			return "", quoteError("a quote is open until line %d, across lines that look like rows", lines.number)
		case maybeRows:
			marker = doubtfulLine
		}
	}
	text, err := t.format(cells)
	return text + strings.Repeat("\n"+marker, len(further)), err
}

// format converts a row to a line in the list format. It returns "" if all cells are empty.
func (t *table) format(cells []cell) (string, error) {
	filled := func(c cell) bool { return !isBlank(c.text) }
	if !slices.ContainsFunc(cells, filled) {
		return "", nil
	}
	at := t.columns["key"]
	if at >= len(cells) {
		return "", errEmptyKey
	}
	if at == len(t.names)-1 && slices.ContainsFunc(cells[at+1:], filled) {
		return "", fmt.Errorf("the row has more cells than the header; put a key that contains %q in double quotes", t.separator)
	}
	key, size := t.key(cells[at], t.names[at].text), ""
	if at, sized := t.columns["size"]; sized && at < len(cells) {
		// pandas adds ".0" to a column of integers that has an empty cell.
		size = strings.TrimSuffix(strings.TrimSpace(cells[at].text), ".0")
	}
	switch {
	case hasBreak(size):
		return "", errors.New("the size contains a tab or line break; check the row's quotes")
	case key == "":
		return "", errEmptyKey
	case size == "":
		return key, nil
	}
	return key + "\t" + size, nil
}

var errEmptyKey = errors.New("the key column is empty")

// key returns a key cell in the list format. If the column's name is padded, as in "size, key", it
// also removes padding from the same side of an unquoted key.
func (t *table) key(c cell, name string) string {
	key := c.text
	if !c.quoted && strings.HasPrefix(name, " ") {
		key = strings.TrimLeftFunc(key, unicode.IsSpace)
	}
	if !c.quoted && strings.HasSuffix(name, " ") {
		key = strings.TrimRightFunc(key, unicode.IsSpace)
	}
	if key == "" {
		return ""
	}
	return escaped(key)
}

// inventory converts an S3 or OSS inventory. Its keys are URL-encoded, so each row is one line.
func inventory(r io.Reader) io.Reader {
	return convertLines(r, MaxRow, func(line string) (string, error) {
		if isBlank(line) {
			return "", nil
		}
		cells, err := dialect{separator: ","}.split(make([]cell, 0, 16), line, noMoreLines)
		if err != nil {
			return "", err
		}
		if len(cells) < 2 {
			return "", errors.New("the row has no second cell, which must contain the key")
		}
		key, err := url.QueryUnescape(cells[1].text)
		if err != nil {
			return "", fmt.Errorf("key %q: %w", cells[1].text, err)
		}
		return escaped(key), nil
	})
}
