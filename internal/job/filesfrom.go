package job

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/transfer/keylist"
)

// NameList converts files of names, in the format of rclone's --files-from, into a key list. The
// zero value is an empty list.
type NameList struct {
	Warnings []conf.Note // about comments that could be names
	Raw      bool        // comments and white space belong to the names, as with rclone's --files-from-raw

	text bytes.Buffer
	seen map[string]bool
}

// Add appends the names in one file. As in rclone, it ignores comments, repeated names, the white
// space around a name and a leading slash. It decodes the lines that EncodeName writes. file is
// used in messages.
func (l *NameList) Add(file string, data []byte) error {
	lines, err := conf.FileLines(file, data)
	if err != nil {
		return err
	}
	if l.seen == nil {
		l.seen = map[string]bool{}
	}
	// Every line is kept in some form, so that later errors name the right line.
	for number, line := range lines {
		key, ok, err := parseName(line)
		if l.Raw {
			key = strings.Trim(strings.TrimRight(line, "\r\n"), "/")
			ok, err = key != "", nil
		}
		switch {
		case err != nil:
			return fmt.Errorf("%s:%d: %w; write ./ before a name that starts with a backslash", file, number, err)
		case ok && !l.seen[key]:
			l.seen[key] = true
			l.text.WriteString(EncodeName(key))
		case ok || conf.IsComment(line):
			l.text.WriteString("# ignored")
		}
		l.text.WriteByte('\n')
	}
	if !l.Raw {
		l.Warnings = append(l.Warnings, conf.CommentWarnings(file, lines, "./")...)
	}
	return nil
}

// parseName returns the key in one line of a file of names. ok is false if the line has none.
func parseName(line string) (key string, ok bool, err error) {
	line = strings.TrimSpace(line)
	key, err = keylist.DecodeKey(line)
	if err != nil || key != line {
		return key, key != "", err
	}
	key = strings.TrimPrefix(strings.TrimLeft(line, "/"), "./")
	return key, key != "" && key != "." && !conf.IsComment(line), nil
}

// EncodeName formats a key as a line that means that key both in a file of names and in a key list.
func EncodeName(key string) string {
	parsed, ok, _ := parseName(key)
	if !ok || parsed != key || strings.HasPrefix(key, "\ufeff") || strings.Contains(key, "\x00") {
		return keylist.EncodeRawKey(key)
	}
	return keylist.EncodeKey(key)
}

// Text returns the key list, or nil if it has no keys.
func (l *NameList) Text() []byte {
	if len(l.seen) == 0 {
		return nil
	}
	return l.text.Bytes()
}
