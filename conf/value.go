package conf

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// kind is the structural type of a value.
type kind uint8

const (
	scalar kind = iota
	list
	mapping
	null
)

func (k kind) String() string {
	return [...]string{"a single value", "a list", "a mapping", "empty"}[k]
}

// value is an unparsed value from a YAML node or a flag.
type value struct {
	at     position
	kind   kind
	text   string  // set for a scalar
	items  []value // set for a list
	fields []field // set for a mapping
	flag   bool    // the value came from the command line
}

// field is one entry of a mapping.
type field struct {
	name string
	at   position
	val  value
}

func (v value) scalar(allowed string) (string, *problem) {
	switch {
	case v.kind == null || v.kind == scalar && v.text == "":
		return "", &problem{"has no value", allowed}
	case v.kind != scalar:
		return "", &problem{"is " + v.kind.String() + ", but must be a single value", allowed}
	case hasSmartQuotes(v.text):
		return "", &problem{"is enclosed in typographic quotes, which would become part of the value", `straight quotes as in "text", or no quotes`}
	}
	return v.text, nil
}

// parseScalar parses a scalar value with parse. An error from parse becomes the text of the
// problem.
func parseScalar[T any](v value, allowed string, parse func(text string) (T, error)) (zero T, bad *problem) {
	text, bad := v.scalar(allowed)
	if bad != nil {
		return zero, bad
	}
	parsed, err := parse(text)
	if err != nil {
		return zero, &problem{err.Error(), allowed}
	}
	return parsed, nil
}

// oneOf parses a value that must be one of words.
func (v value) oneOf(words []string) (string, *problem) {
	return parseScalar(v, strings.Join(words, ", "), func(text string) (string, error) {
		if !slices.Contains(words, text) {
			return "", fmt.Errorf("unknown value %q%s", text, suggest.DidYouMean(text, words))
		}
		return text, nil
	})
}

// entry is one item of a list value.
type entry struct {
	text  string
	split func(string) []string // splits one line of text into items
}

// entries returns the items of a value that is a list or a single string.
func (v value) entries(allowed string) (all []entry, bad *problem) {
	items := v.items
	switch v.kind {
	case scalar:
		items = []value{v}
	case list:
	default:
		return nil, &problem{"is " + v.kind.String() + ", but must be a list", allowed}
	}
	unsplit := func(text string) []string { return []string{text} }
	for _, item := range items {
		text, bad := item.scalar(allowed)
		if bad != nil && v.kind == list {
			bad.what = "an entry " + bad.what
		}
		if bad != nil {
			return nil, bad
		}
		switch listed := listInFlag(item); {
		case listed != nil:
			for _, text := range listed {
				all = append(all, entry{text, unsplit})
			}
		case v.kind == scalar && v.flag:
			all = append(all, entry{text, splitPatterns})
		case v.kind == scalar || item.flag:
			all = append(all, entry{text, splitCommas})
		default:
			all = append(all, entry{text, unsplit})
		}
	}
	return all, nil
}

// listInFlag parses a flag value that is written as a YAML list of quoted strings. It returns nil
// for any other value.
func listInFlag(v value) (items []string) {
	if !v.flag || !strings.HasPrefix(v.text, `["`) && !strings.HasPrefix(v.text, "['") {
		return nil
	}
	root, err := readYAML("", []byte("list: "+v.text))
	if err != nil || len(root.fields) != 1 {
		return nil
	}
	for _, item := range root.fields[0].val.items {
		items = append(items, item.text)
	}
	return items
}

func (v value) boolean() (bool, *problem) {
	return parseScalar(v, "true, false", func(text string) (bool, error) {
		switch text {
		case "true", "True", "TRUE":
			return true, nil
		case "false", "False", "FALSE":
			return false, nil
		}
		return false, fmt.Errorf("%q is not true or false", text)
	})
}

func (v value) count(lowest, highest int64) (int64, *problem) {
	allowed := fmt.Sprintf("an integer from %d to %d", lowest, highest)
	return parseScalar(v, allowed, func(text string) (int64, error) {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%q is not a valid integer", text)
		}
		if n < lowest || n > highest {
			return 0, fmt.Errorf("%d is out of range", n)
		}
		return n, nil
	})
}

func (v value) size(lowest int64) (int64, *problem) {
	n, bad := parseScalar(v, "a size such as 500, 64KiB, 1GB (decimal) or 1GiB", ParseSize)
	if bad == nil && n < lowest {
		return 0, &problem{fmt.Sprintf("%q is too small", v.text), fmt.Sprintf("%d or more bytes", lowest)}
	}
	return n, bad
}

// ParseSize parses a size in bytes, such as 500, 64KiB, 1GB (decimal) or 1.5GiB.
func ParseSize(s string) (int64, error) {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && n >= 0 {
		return n, nil
	}
	if s == "" || s[0] < '0' || s[0] > '9' || strings.Contains(s, ",") {
		return 0, fmt.Errorf("%q is not a valid size", s)
	}
	if strings.Trim(s, "0123456789.") == "" {
		return 0, fmt.Errorf("%q is not a whole number of bytes", s)
	}
	n, err := humanize.ParseBytes(s)
	if err != nil {
		return 0, fmt.Errorf("%q is not a valid size", s)
	}
	if n > math.MaxInt64 {
		return 0, fmt.Errorf("%q is too large", s)
	}
	return int64(n), nil
}

func (v value) time() (time.Time, *problem) {
	return parseScalar(v, "a time such as 2024-01-31T12:00:00Z, or a date such as 2024-01-31 (UTC)", ParseTime)
}

// ParseTime parses an RFC 3339 time, or a date, which means midnight UTC. The year must be from
// 1970 to 2261, so that the time fits in an int64 of Unix nanoseconds.
func ParseTime(s string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		t, err = time.Parse(time.DateOnly, s)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("%q is not a valid time", s)
	}
	if t = t.UTC(); t.Year() < 1970 || t.Year() > 2261 {
		return time.Time{}, fmt.Errorf("%q is out of range", s)
	}
	return t, nil
}
