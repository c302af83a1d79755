package listformat

import (
	"bufio"
	"encoding/base64"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
)

// maxLine bounds a line in bytes, as the list format does.
const maxLine = 16 << 10

// lines changes a text line by line.
func lines(r io.Reader, change func(line string) string) io.Reader {
	scanner := bufio.NewScanner(r)
	scanner.Buffer(make([]byte, maxLine), maxLine)
	return &rows{next: func() (string, error) {
		if !scanner.Scan() {
			if err := scanner.Err(); err != nil {
				return "", fmt.Errorf("read the list: %w", err)
			}
			return "", io.EOF
		}
		line := strings.TrimSuffix(scanner.Text(), "\r")
		if line == "" || line[0] == '#' || strings.HasPrefix(line, `\b64:`) {
			return line, nil
		}
		return change(line), nil
	}}
}

// rows is the text of lines that come one by one.
type rows struct {
	next func() (string, error)
	rest string
}

// Read gives text.
func (r *rows) Read(p []byte) (int, error) {
	for r.rest == "" {
		line, err := r.next()
		if err != nil {
			return 0, err
		}
		r.rest = line + "\n"
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func withoutDot(r io.Reader) io.Reader {
	return lines(r, func(line string) string { return strings.TrimPrefix(line, "./") })
}

func withoutReason(r io.Reader) io.Reader {
	return lines(r, func(line string) string {
		if !failedRow.MatchString(line) {
			return line
		}
		key, _, _ := strings.Cut(line, "\t") // the size is 1 where the tool could not learn it
		return key
	})
}

func unquoted(r io.Reader) io.Reader {
	return lines(r, func(line string) string {
		if !isQuoted(line) {
			return line
		}
		return unquote(line)
	})
}

// unquotedCells reads lines with TABs of which a spreadsheet has put some cells in quotes.
func unquotedCells(r io.Reader) io.Reader {
	return lines(r, func(line string) string {
		cells := strings.Split(line, "\t")
		for i, cell := range cells {
			if isQuoted(cell) {
				cells[i] = unquote(cell)
			}
		}
		return strings.Join(cells, "\t")
	})
}

func unquote(cell string) string { return escaped(strings.ReplaceAll(cell[1:len(cell)-1], `""`, `"`)) }

func withoutSeparatorLine(r io.Reader) io.Reader {
	first := true
	return lines(r, func(line string) string {
		if first {
			first = false
			return "" // the lines below keep their numbers
		}
		return line
	})
}

// escaped writes a key as the list format has it where it cannot stand raw.
func escaped(key string) string {
	if key != "" && key[0] != '#' && key[0] != '\\' && !strings.ContainsAny(key, "\t\r\n") {
		return key
	}
	return encoded(key)
}

func encoded(key string) string { return `\b64:` + base64.StdEncoding.EncodeToString([]byte(key)) }

// table reads rows of cells.
func table(r io.Reader, comma rune, row func(cells []string) (string, error)) io.Reader {
	c := csv.NewReader(r)
	c.Comma, c.FieldsPerRecord, c.ReuseRecord, c.LazyQuotes = comma, -1, true, comma == '\t'
	return &rows{next: func() (string, error) {
		cells, err := c.Read()
		if errors.Is(err, io.EOF) {
			return "", io.EOF
		}
		var bad *csv.ParseError
		if errors.As(err, &bad) {
			return "", refuse(int64(bad.StartLine), "is no row of the table that the list begins with: %v", bad.Err)
		}
		if err != nil {
			return "", err
		}
		line, _ := c.FieldPos(0)
		text, err := row(cells)
		if err != nil {
			return "", refuse(int64(line), "%v", err)
		}
		return text, nil
	}}
}

// inventory takes the keys of an inventory, which are encoded like a URL's query.
func inventory(r io.Reader) io.Reader {
	return table(r, ',', func(cells []string) (string, error) {
		if len(cells) < 2 {
			return "", errors.New("has no second cell with a key")
		}
		key, err := url.QueryUnescape(cells[1])
		if err != nil {
			return "", fmt.Errorf("key %q: %w", cells[1], err)
		}
		return escaped(key), nil
	})
}

// The names that columns have, in lower case without blanks and marks. Of several, the earlier one counts: a path before a name.
var columns = map[string][]string{
	"url":  {"url", "link", "sourceurl", "链接", "网址"},
	"key":  {"key", "objectkey", "objectname", "object", "path", "filepath", "对象名", "对象名称", "文件路径", "路径", "filename", "name", "文件名", "文件名称"},
	"size": {"size", "bytes", "filesize", "objectsize", "contentlength", "大小", "文件大小", "对象大小"},
	"md5":  {"md5"},
	// Not used, but they show that a line is a header.
	"other": {"bucket", "etag", "lastmodified", "modified", "date", "storageclass", "class", "owner", "versionid", "contenttype", "type"},
}

// header reads the first line as names of columns; nil where it is none.
func header(line string) converter {
	for _, comma := range []rune{',', ';', '\t'} {
		c := csv.NewReader(strings.NewReader(line))
		c.Comma = comma
		cells, err := c.Read()
		if err != nil || len(cells) < 2 {
			continue
		}
		at, ranks := map[string]int{}, map[string]int{}
		for i, cell := range cells {
			name := strings.Map(func(r rune) rune {
				if strings.ContainsRune(" _-.", r) {
					return -1
				}
				return r
			}, strings.ToLower(cell))
			for column, words := range columns {
				best, twice := ranks[column]
				if rank := slices.Index(words, name); rank >= 0 && (!twice || rank < best) {
					at[column], ranks[column] = i, rank
				}
			}
		}
		_, key := at["key"]
		_, address := at["url"]
		if !key && !address || len(at) < 2 { // one word may be the name of an object
			continue
		}
		order := []string{"key", "size"}
		if address {
			order = []string{"url", "key", "size", "md5"}
		}
		return columnsOf(comma, at, order)
	}
	return nil
}

// columnsOf takes the cells below a header in the order of the list format.
func columnsOf(comma rune, at map[string]int, order []string) converter {
	return func(r io.Reader) io.Reader {
		first := true
		return table(r, comma, func(cells []string) (string, error) {
			if first {
				first = false
				return "# " + strings.Join(order, ", "), nil
			}
			if strings.Trim(strings.Join(cells, ""), blanks) == "" {
				return "", nil // an empty row of a spreadsheet
			}
			out := make([]string, len(order))
			for i, column := range order {
				j, has := at[column]
				switch {
				case !has || j >= len(cells):
				case column == "key":
					out[i] = escaped(cells[j])
				default:
					out[i] = strings.TrimSpace(cells[j])
				}
				if column == "key" && out[i] == escaped("") {
					out[i] = ""
				}
			}
			if out[0] == "" {
				return "", fmt.Errorf("has nothing in the column %s", order[0])
			}
			return strings.TrimRight(strings.Join(out, "\t"), "\t"), nil
		})
	}
}
