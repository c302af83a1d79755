package urlformat

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// Special values of the options.
const (
	noColumn    = "none"   // for the key, size or MD5: the list's values are not used
	wholeLine   = "line"   // for the URL: commas and semicolons are part of it
	uniqueStyle = "unique" // for key_style
)

// maxColumn is the highest number in the columns option.
const maxColumn = 100

// Options say how to read a list. The zero value detects the form.
type Options struct {
	// UniqueKeys gives every URL a key that no other URL has.
	UniqueKeys bool

	encoding string
	// columns holds the heading or the 1-based number that the user has chosen for each role, or "".
	columns [roles]string
	cut     cutForm
}

// ReadOptions returns the Options in the query of a urllist location.
func ReadOptions(values url.Values) (o Options, err error) {
	for r := range roles {
		o.columns[r] = values.Get(r.option())
	}
	o.encoding = values.Get(listformat.OptionEncoding)
	if err := listformat.CheckEncoding(o.encoding); err != nil {
		return o, err
	}
	style := values.Get("key_style")
	if style != "" && style != uniqueStyle {
		return o, fmt.Errorf("invalid key_style option %q: expected unique", style)
	}
	o.UniqueKeys = style == uniqueStyle
	o.cut, err = readCutForm(values)
	if err == nil && o.cut != (cutForm{}) && o.columns != [roles]string{} {
		err = errors.New("the options that choose a column cannot be used with columns, cut or cut_length")
	}
	return o, err
}

// choosesColumns reports whether the user has named a column, and so says that the list is a table.
func (o *Options) choosesColumns() bool {
	for _, choice := range o.columns {
		if choice != "" && choice != noColumn {
			return true
		}
	}
	return false
}

func readCutForm(values url.Values) (f cutForm, err error) {
	f.prefix = values.Get("cut")
	columns := values.Get("columns")
	if length := values.Get("cut_length"); length != "" {
		f.length, err = strconv.Atoi(length)
		switch {
		case err != nil || f.length < 1:
			return f, fmt.Errorf("invalid cut_length option %q: expected a positive number of characters", length)
		case f.prefix != "" || columns != "":
			return f, errors.New("the cut_length option cannot be used with columns or cut")
		}
	}
	if columns == "" {
		return f, nil
	}
	first, second, _ := strings.Cut(columns, ",")
	f.startColumn, _ = strconv.Atoi(first) // An error leaves a value that is out of range.
	f.restColumn, _ = strconv.Atoi(second)
	if min(f.startColumn, f.restColumn) < 1 || max(f.startColumn, f.restColumn) > maxColumn {
		return f, fmt.Errorf("invalid columns option %q: expected the column numbers of the URL prefix and the key, "+
			"such as 1,2", columns)
	}
	if f.prefix != "" {
		return f, errors.New("the columns and cut options cannot be used together")
	}
	return f, nil
}
