package job

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job/inventory"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// NameList converts files of names, in the format of rclone's --files-from, and key lists into
// one key list. The zero value is an empty list.
type NameList struct {
	Warnings []conf.Note // about comments that could be names
	Raw      bool        // comments and white space belong to the names, as with rclone's --files-from-raw

	text bytes.Buffer
	seen map[string]bool
}

// ErrInventory is the error of NameList.AddFile for a list that must be read as filter.keys_from.
var ErrInventory = errors.New("the file is an inventory or a Batch manifest; give it as the only list, by its path")

// AddFile appends the keys in one file, which has either names or one of the forms of a key list.
// maxSize limits the text in bytes after decompression. If mayDefer is set, the caller can read the
// file as filter.keys_from, which also settles whether a doubtful one is an inventory.
func (l *NameList) AddFile(file string, data []byte, form listformat.Form, maxSize int64, mayDefer bool) error {
	text, err := decodeNames(data, form.Encoding, maxSize)
	switch {
	case err != nil && inventory.IsCertain(data):
		return ErrInventory
	case err != nil:
		return fmt.Errorf("%s: %w", file, asListError(err))
	case l.Raw:
	case inventory.IsCertain(text), mayDefer && inventory.Resembles(text):
		return ErrInventory
	case form.Cut != "" || listformat.HasColumns(text):
		if err := l.addKeys(text, form.Cut); err != nil {
			return fmt.Errorf("%s: %w", file, asListError(err))
		}
		return nil
	case !utf8.Valid(text): // On Linux, a file's name may consist of any bytes.
		l.Warnings = append(l.Warnings, conf.Note{Key: file, Text: listformat.EncodingError(0).Error()})
	}
	return l.Add(file, text)
}

// decodeNames returns the text of a file that may be compressed or have another encoding.
func decodeNames(data []byte, encoding string, maxSize int64) ([]byte, error) {
	r, err := listformat.OpenText(bytes.NewReader(data), encoding)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, maxSize+1))
	if int64(len(text)) > maxSize {
		return nil, fmt.Errorf("the text is larger than %d MiB; give a longer list of keys with --set filter.keys_from=FILE", maxSize>>20)
	}
	return text, err
}

// addKeys appends a key list.
func (l *NameList) addKeys(text []byte, cut string) error {
	converted, _, err := listformat.NewFormed(bytes.NewReader(text), listformat.Form{Cut: cut})
	if err != nil {
		return err
	}
	lines := keylist.NewLineReader(converted, 0)
	for number := int64(1); ; number++ {
		text, err := lines.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		line, ok, err := keylist.ParseKeyLine(text)
		if err != nil {
			return &listformat.Error{Line: number, Text: err.Error()}
		}
		if ok && !l.isNew(line.Key) {
			text = "# ignored"
		}
		l.text.WriteString(text + "\n")
	}
}

// isNew records a key, and reports whether that is its first occurrence.
func (l *NameList) isNew(key string) bool {
	if l.seen == nil {
		l.seen = map[string]bool{}
	}
	known := l.seen[key]
	l.seen[key] = true
	return !known
}

// Add appends the names in one file. As in rclone, it ignores comments, repeated names, the white
// space around a name and a leading slash. It decodes the lines that EncodeName writes. file is
// used in messages.
func (l *NameList) Add(file string, data []byte) error {
	lines, err := conf.FileLines(file, data)
	if err != nil {
		return err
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
		case ok && l.isNew(key):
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
