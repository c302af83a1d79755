package listformat

import (
	"encoding/base64"
	"io"
	"strings"
)

// convertLines applies convert to each line of r that is not empty or a comment, and adds the line
// number to its errors.
func convertLines(r io.Reader, limit int, convert func(line string) (string, error)) io.Reader {
	scanner := newLineScanner(r, limit)
	return &lineReader{next: func() (string, error) {
		line, err := scanner.next()
		if err != nil || line == "" || line[0] == '#' {
			return line, err
		}
		line, err = convert(line)
		if err != nil {
			return "", lineError(scanner.number, "%v", err)
		}
		return line, nil
	}}
}

// mapLines is like convertLines, for a conversion that cannot fail. It leaves base64-encoded keys
// unchanged.
func mapLines(r io.Reader, change func(line string) string) io.Reader {
	return convertLines(r, maxLine, func(line string) (string, error) {
		if strings.HasPrefix(line, `\b64:`) {
			return line, nil
		}
		return change(line), nil
	})
}

// lineReader adapts a function that returns one line at a time to an io.Reader.
type lineReader struct {
	next func() (string, error)
	rest string
}

// Read implements io.Reader.
func (r *lineReader) Read(p []byte) (int, error) {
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

// withoutDot converts the output of find by removing the leading "./". A name that would then look
// like a comment or an encoded key is escaped.
func withoutDot(r io.Reader) io.Reader {
	return mapLines(r, func(line string) string {
		rest, dotted := strings.CutPrefix(line, "./")
		key, _, _ := strings.Cut(rest, "\t")
		if !dotted || key == "" || strings.Contains(key, "\r") {
			return rest
		}
		return escaped(key) + rest[len(key):]
	})
}

// withoutReason converts a list of failed objects, whose keys may be base64-encoded.
func withoutReason(r io.Reader) io.Reader {
	return convertLines(r, maxLine, func(line string) (string, error) {
		if !failedRow.MatchString(line) || strings.Contains(line, "\r") {
			return line, nil
		}
		key, _, _ := strings.Cut(line, "\t") // drop the size, which osstransfer sets to 1 if unknown
		return key, nil
	})
}

func unquoted(r io.Reader) io.Reader {
	return mapLines(r, func(line string) string {
		if !isQuoted(line) {
			return line
		}
		return escaped(unquote(line))
	})
}

func unquote(cell string) string { return strings.ReplaceAll(cell[1:len(cell)-1], `""`, `"`) }

// hasBreak reports whether text contains a tab or a line break.
func hasBreak(text string) bool {
	return strings.IndexByte(text, '\t') >= 0 || strings.IndexByte(text, '\n') >= 0 || strings.IndexByte(text, '\r') >= 0
}

// isBlank reports whether text contains only whitespace. It returns early if the first byte is not
// whitespace.
func isBlank(text string) bool {
	return text == "" || text[0] <= ' ' && strings.Trim(text, blanks) == ""
}

// escaped returns key in the list format, base64-encoded if it cannot be written literally.
func escaped(key string) string {
	if key != "" && key[0] != '#' && key[0] != '\\' && !hasBreak(key) {
		return key
	}
	return encoded(key)
}

func encoded(key string) string { return `\b64:` + base64.StdEncoding.EncodeToString([]byte(key)) }
