package conf

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
)

// allowedEncodings describes the text that DecodeText accepts.
const allowedEncodings = "text in UTF-8, or in UTF-16 with a byte order mark"

// DecodeText returns the text of a configuration file as UTF-8 without a byte order mark, and with
// LF line endings. It also accepts UTF-16 that starts with its mark. name is used in errors, which
// never quote the text.
func DecodeText(name string, data []byte) (string, error) {
	if len(data) > MaxFile {
		return "", &Error{Origin: name, Problem: "configuration file is too large", Allowed: fmt.Sprintf("at most %d bytes", MaxFile)}
	}
	text := string(plainText(data))
	number := 0
	for line := range strings.Lines(text) {
		number++
		if strings.Contains(line, "\x00") {
			return "", &Error{Origin: name, Line: number, Column: 1, Problem: "not a text file", Allowed: allowedEncodings}
		}
		if !utf8.ValidString(line) {
			return "", &Error{Origin: name, Line: number, Column: 1, Problem: "invalid UTF-8", Allowed: allowedEncodings}
		}
	}
	return text, nil
}

// YAMLValue is a scalar in another tool's YAML file.
type YAMLValue struct {
	Path string // the keys and list indexes that lead to the value, joined with dots
	Text string
	Line int
}

// YAMLValues returns the scalars of a YAML file in order. If the text is invalid, it returns the
// number of the offending line instead of an error, because the parser's messages may quote a
// secret. Otherwise badLine is 0.
func YAMLValues(text string) (values []YAMLValue, badLine int) {
	defer func() {
		if recover() != nil { // the parser panics on some malformed input
			values, badLine = nil, 1
		}
	}()
	lineOf := func(err error) int {
		if bad, ok := errors.AsType[*Error](err); ok {
			return max(bad.Line, 1)
		}
		return 1
	}
	tokens := tokenize(text)
	if len(tokens) > maxTokens {
		return nil, tokens[maxTokens].Position.Line
	}
	if err := cmp.Or(checkDepth("", tokens), checkKeyLengths("", tokens)); err != nil {
		return nil, lineOf(err)
	}
	file, err := parser.Parse(tokens, 0)
	if err != nil {
		return nil, lineOf(syntaxError("", err))
	}
	for _, doc := range file.Docs {
		if doc.Body == nil || doc.Body.Type() == ast.CommentType {
			continue
		}
		root, err := convertNode("", doc.Body)
		if err != nil {
			return nil, lineOf(err)
		}
		values = appendScalars(values, "", root)
	}
	return values, 0
}

func appendScalars(values []YAMLValue, path string, v value) []YAMLValue {
	if v.kind == scalar {
		return append(values, YAMLValue{Path: path, Text: v.text, Line: v.at.line})
	}
	if path != "" {
		path += "."
	}
	for i, item := range v.items {
		values = appendScalars(values, path+strconv.Itoa(i), item)
	}
	for _, f := range v.fields {
		values = appendScalars(values, path+f.name, f.val)
	}
	return values
}
