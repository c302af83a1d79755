package urlformat

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// Row is the meaning of one line of a list. Only an Entry has more than a number and a kind.
type Row struct {
	Number int64
	Kind   listformat.Kind
	URL    string // encoded as it is sent; with a Problem, it may be "" or have another scheme
	Key    string
	Size   int64  // in bytes; -1 if not given
	Digest string // the raw MD5, SHA-1 or SHA-256 of the content; "" if not given
	// Problem says why the line cannot be used, and how to correct it. It is "" for a good line.
	Problem string
}

// entry is a line's values as they are written.
type entry struct {
	number  int64
	kind    listformat.Kind
	problem error

	url, key, size, digest string
	dir                    string // a directory for the key, or else for the URL's file name
	rawKey                 bool   // the key was decoded from base64 or from the URL, so it may hold any bytes
}

func (e *entry) isUsable() bool { return e.kind == listformat.Entry && e.problem == nil }

// form reads all lines of a list, and passes one entry for each to c.emit.
type form interface {
	read(c *converter) error
}

// abandonAfter is the number of lines without a URL after which a file is known not to be a list.
const abandonAfter = 100_000

// converter holds the state of reading one list.
type converter struct {
	options  Options
	lines    *lineSource
	visit    func(*Row) error
	warnings []string

	row      Row // reused for every line
	encoding encodingEvidence
	urls     int64 // the number of lines with an HTTP or HTTPS URL
	bad      int64
	firstBad Row
}

// Read calls visit for every line of a list, in order. The row is valid only during the call. The
// error is a *listformat.Error if the list as a whole is refused, which may happen after the last
// line.
func Read(file io.Reader, o Options, visit func(*Row) error) (warnings []string, err error) {
	text, err := listformat.OpenText(file, o.encoding)
	if err != nil {
		return nil, err
	}
	c := &converter{options: o, lines: newLineSource(text), visit: visit}
	f, err := c.detect()
	if err == nil {
		err = f.read(c)
	}
	if readErr := c.lines.err; readErr != nil && readErr != io.EOF { //nolint:errorlint // A wrapped EOF is a failure.
		return nil, readErr
	}
	switch {
	case err != nil:
		return nil, err
	case o.encoding == "" && c.encoding.isForeign():
		return nil, listformat.EncodingError(c.encoding.firstInvalid)
	case c.urls == 0 && c.bad > 0:
		return nil, c.noURLs()
	}
	return c.warnings, nil
}

func (c *converter) noURLs() error {
	return refuse(c.firstBad.Number, "%s; found no HTTP or HTTPS URL in the list", c.firstBad.Problem)
}

func refuse(line int64, format string, args ...any) error {
	return &listformat.Error{Line: line, Text: fmt.Sprintf(format, args...)}
}

func (c *converter) warnf(format string, args ...any) {
	c.warnings = append(c.warnings, fmt.Sprintf(format, args...))
}

// emit validates an entry and passes it on as a row.
func (c *converter) emit(e *entry) error {
	r := &c.row
	*r = Row{Number: e.number, Kind: e.kind, Size: -1}
	if e.kind != listformat.Entry {
		return c.visit(r)
	}
	if problem := c.fill(r, e); problem != nil {
		r.Key, r.Problem = "", problem.Error()
		c.bad++
		if c.bad == 1 {
			c.firstBad = *r
		}
		if c.urls == 0 && c.bad == abandonAfter {
			return c.noURLs()
		}
	}
	return c.visit(r)
}

// fill sets the values of r, and returns the first problem with them.
func (c *converter) fill(r *Row, e *entry) error {
	c.dropUnwanted(e)
	textErr := c.checkText(e)
	address, err := normalize(e.url)
	if err == nil || errors.Is(err, errCredentials) {
		c.urls++
	}
	if textErr != nil {
		return textErr // The URL may be garbled, so it is not recorded.
	}
	r.URL = address
	if e.problem != nil {
		return e.problem
	}
	if err != nil {
		return err
	}
	if r.Size, err = parseSize(e.size); err != nil {
		return err
	}
	if r.Digest, err = parseDigest(e.digest); err != nil {
		return err
	}
	if c.options.UniqueKeys {
		r.Key = uniqueKey(address, e.listedName(address))
		return nil
	}
	r.Key = e.listedName(address)
	if r.Key == "" {
		r.Key = defaultKey(address, r.Size)
	}
	if leadsOutside(r.Key) {
		return errors.New(`the name has a ".." segment, which could lead outside the destination; ` +
			"change the name, or add the option key_style=unique")
	}
	return nil
}

// dropUnwanted clears the values whose column the user has set to "none".
func (c *converter) dropUnwanted(e *entry) {
	if c.options.columns[roleKey] == noColumn {
		e.key, e.dir = "", ""
	}
	if c.options.columns[roleSize] == noColumn {
		e.size = ""
	}
	if c.options.columns[roleDigest] == noColumn {
		e.digest = ""
	}
}

// checkText returns an error if an entry's URL or name is not text in the list's encoding.
func (c *converter) checkText(e *entry) error {
	texts := []string{e.url, e.dir, e.key}
	if e.rawKey {
		texts = texts[:2]
	}
	valid := c.encoding.note(e.number, texts...)
	for _, text := range texts {
		switch {
		case strings.IndexByte(text, 0) >= 0:
			return errors.New("the line contains a NUL byte; remove it")
		case c.options.encoding != "" && (!valid || strings.Contains(text, "\ufffd")): // A decoder writes U+FFFD.
			return errors.New("the line is not text in the encoding that list_encoding names; correct the line or the option")
		}
	}
	if !valid {
		return listformat.EncodingError(0)
	}
	return nil
}
