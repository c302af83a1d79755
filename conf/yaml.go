package conf

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// Limits on the parser's input. Its running time is quadratic in the number of keys in a mapping.
const (
	maxDepth  = 32     // nesting levels; job files need three
	maxKeys   = 200    // more than any supported file needs
	maxTokens = 50_000 // more than the largest allowed pattern lists need
	// maxPathBytes limits the paths of the parser's nodes, each of which has a copy of the keys above it. The
	// estimate counts all earlier keys for each token.
	maxPathBytes = 128 << 20
)

// largeFile is the size in bytes above which files are parsed one at a time. Even within the limits, a file
// can take tens of megabytes, and a node may receive many at once.
const largeFile = 8 << 10

var parsingLargeFile sync.Mutex

// readYAML parses a single YAML document whose root is a mapping.
func readYAML(name string, data []byte) (value, error) {
	if len(data) > largeFile {
		parsingLargeFile.Lock()
		defer parsingLargeFile.Unlock()
	}
	top := position{origin: name, line: 1, column: 1}
	if err := checkText(name, data); err != nil {
		return value{}, err
	}
	file, err := parseYAML(name, data)
	if err != nil {
		return value{}, err
	}
	var body ast.Node
	for _, doc := range file.Docs {
		if doc.Body == nil || doc.Body.Type() == ast.CommentType {
			continue
		}
		if body != nil {
			return value{}, positionOf(name, doc.Body).fail("", &problem{"unexpected second YAML document", "one document per file"})
		}
		body = doc.Body
	}
	if body == nil {
		return value{}, top.fail("", &problem{"the file has no keys", "a YAML job file with at least source and destination"})
	}
	v, err := convertNode(name, body)
	if err != nil {
		return value{}, err
	}
	if v.kind != mapping {
		return value{}, v.at.fail("", &problem{"the file is " + v.kind.String() + ", not a mapping", "key: value lines"})
	}
	return v, nil
}

// parseYAML parses data into a syntax tree. The parser panics on some malformed input, so parseYAML
// reports a panic as a syntax error.
func parseYAML(name string, data []byte) (file *ast.File, err error) {
	defer func() {
		if r := recover(); r != nil {
			file, err = nil, syntaxError(name, fmt.Errorf("%v", r))
		}
	}()
	tokens := tokenize(string(data))
	if err := checkDepth(name, tokens); err != nil {
		return nil, err
	}
	tokens, over := limitTokens(name, tokens)
	if err := checkKeyLengths(name, tokens); err != nil {
		return nil, err
	}
	if file, err = parser.Parse(tokens, 0); err != nil && over == nil {
		err = syntaxError(name, err)
	}
	if len(tokens) == 0 || err != nil && over != nil {
		err = over
	}
	return file, err
}

// tokenize returns the tokens of text, or of a part of it that already has more than maxTokens. The lexer
// needs 200 bytes for each token and cannot be stopped, so it gets ever longer parts.
func tokenize(text string) token.Tokens {
	const step = 64 << 10
	for end := step; end < len(text); end += step {
		if tokens := lexer.Tokenize(text[:end]); len(tokens) > maxTokens {
			return tokens
		}
	}
	return lexer.Tokenize(text)
}

// checkKeyLengths rejects input whose paths could exceed maxPathBytes.
func checkKeyLengths(name string, tokens token.Tokens) error {
	keyBytes, pathBytes, previous := 0, 0, ""
	for _, t := range tokens {
		if t.Type == token.MappingValueType {
			keyBytes += len(previous)
		}
		if t.Type != token.CommentType {
			previous = t.Value
		}
		pathBytes += keyBytes
		if pathBytes > maxPathBytes {
			at := position{origin: name, line: t.Position.Line, column: t.Position.Column}
			return at.fail("", &problem{"the keys are too long for a file of this size", ""})
		}
	}
	return nil
}

// limitTokens drops the tokens after the first maxKeys keys. No valid file has that many, so the
// keys that are kept include an unknown or duplicate one, and the caller still rejects the file
// with a more specific error. The result over is the error to report if the kept tokens cannot be
// parsed, or if the file exceeds maxTokens.
func limitTokens(name string, tokens token.Tokens) (top token.Tokens, over error) {
	keys, line := 0, 0 // line is the index of the first token on the current line
	for i, t := range tokens {
		if t.Position.Line != tokens[line].Position.Line {
			line = i
		}
		if t.Type == token.MappingValueType || t.Type == token.MappingKeyType {
			keys++
		}
		at := position{origin: name, line: t.Position.Line, column: t.Position.Column}
		switch {
		case keys > maxKeys:
			return tokens[:line], at.fail("", &problem{fmt.Sprintf("the file has more than %d keys", maxKeys), "the documented keys, each at most once"})
		case i >= maxTokens:
			return nil, at.fail("", &problem{fmt.Sprintf("the file has more than %d YAML tokens", maxTokens), ""})
		}
	}
	return tokens, nil
}

// checkDepth rejects deeply nested input before the parser recurses into it.
func checkDepth(name string, tokens token.Tokens) error {
	flow, dashes, line := 0, 0, 0
	for _, t := range tokens {
		if t.Position.Line != line {
			dashes, line = 0, t.Position.Line
		}
		switch t.Type {
		case token.MappingStartType, token.SequenceStartType:
			flow++
		case token.MappingEndType, token.SequenceEndType:
			flow--
		case token.SequenceEntryType, token.MappingKeyType, token.AnchorType, token.TagType:
			dashes++
		}
		if flow > maxDepth || dashes > maxDepth || t.Position.IndentLevel > maxDepth {
			at := position{origin: name, line: t.Position.Line, column: t.Position.Column}
			return at.fail("", &problem{"nesting is too deep", fmt.Sprintf("at most %d levels", maxDepth)})
		}
	}
	return nil
}

func syntaxError(name string, err error) error {
	at := position{origin: name, line: 1, column: 1}
	e, ok := errors.AsType[yaml.Error](err)
	if !ok {
		return at.failSyntax(err.Error())
	}
	if e.GetToken() != nil { // the error's Error method cannot be called without a token
		at.line, at.column = e.GetToken().Position.Line, e.GetToken().Position.Column
	}
	return at.failSyntax(e.GetMessage())
}

// failSyntax returns the error for a message of the YAML parser.
func (p position) failSyntax(message string) error {
	err := p.fail("", &problem{"invalid YAML: " + clip.OneLine(message), ""})
	if e, ok := errors.AsType[*Error](err); ok {
		e.syntax = true
	}
	return err
}

func positionOf(name string, n ast.Node) position {
	if m, ok := n.(*ast.MappingNode); ok && len(m.Values) > 0 && !m.IsFlowStyle {
		n = m.Values[0].Key
	}
	if m, ok := n.(*ast.MappingValueNode); ok {
		n = m.Key
	}
	p := n.GetToken().Position
	return position{origin: name, line: p.Line, column: p.Column}
}

// convertNode converts a YAML node to a value. It rejects anchors, aliases, tags and merge keys,
// which job files do not need.
func convertNode(name string, n ast.Node) (value, error) {
	v := value{at: positionOf(name, n)}
	switch n := n.(type) {
	case *ast.MappingNode:
		return convertMapping(name, v, n.Values)
	case *ast.MappingValueNode:
		return convertMapping(name, v, []*ast.MappingValueNode{n})
	case *ast.SequenceNode:
		v.kind = list
		for _, item := range n.Values {
			iv, err := convertNode(name, item)
			if err != nil {
				return value{}, err
			}
			v.items = append(v.items, iv)
		}
		return v, nil
	case *ast.NullNode:
		v.kind = null
		return v, nil
	case *ast.StringNode:
		v.text = n.Value
		return v, nil
	case *ast.LiteralNode:
		v.text = n.Value.Value
		return v, nil
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		v.text = n.GetToken().Value
		return v, nil
	case *ast.AliasNode:
		return value{}, v.at.fail("", &problem{"a value that starts with * is a YAML alias, which job files do not support",
			`quoted patterns, such as "*.jpg"`})
	}
	return value{}, v.at.fail("", &problem{fmt.Sprintf("YAML %s nodes are not supported in job files", n.Type()),
		"plain keys and values"})
}

func convertMapping(name string, v value, entries []*ast.MappingValueNode) (value, error) {
	v.kind = mapping
	for _, e := range entries {
		at := positionOf(name, e)
		key, ok := e.Key.(ast.ScalarNode)
		if !ok || e.Key.Type() == ast.MergeKeyType {
			return value{}, at.fail("", &problem{"keys must be plain strings", ""})
		}
		fv, err := convertNode(name, e.Value)
		if err != nil {
			return value{}, err
		}
		v.fields = append(v.fields, field{name: key.GetToken().Value, at: at, val: fv})
	}
	return v, nil
}

// FromJSON converts a JSON document to YAML in the style of a job file. remarks maps dotted keys to
// comments that are added after their values.
func FromJSON(doc []byte, remarks map[string]string) ([]byte, error) {
	var ordered yaml.MapSlice
	if err := yaml.UnmarshalWithOptions(doc, &ordered, yaml.UseOrderedMap()); err != nil {
		return nil, fmt.Errorf("read JSON: %w", err)
	}
	comments := yaml.CommentMap{}
	for key, text := range remarks {
		comments["$."+key] = []*yaml.Comment{yaml.LineComment(" " + text)}
	}
	text, err := yaml.MarshalWithOptions(ordered, yaml.WithComment(comments))
	if err != nil {
		return nil, fmt.Errorf("encode YAML: %w", err)
	}
	return text, nil
}

// plainText normalizes a configuration file to UTF-8 with LF line endings and no byte order mark.
func plainText(data []byte) []byte {
	data = fsutil.Text(data)
	data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
}

// checkText returns an error at the position of the first NUL byte or invalid UTF-8 sequence in
// data.
func checkText(name string, data []byte) error {
	at := position{origin: name, line: 1, column: 1}
	for rest := data; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if r == 0 || r == utf8.RuneError && size == 1 {
			return at.fail("", &problem{"file is not valid UTF-8 text", "a YAML file saved as UTF-8"})
		}
		if at.column++; r == '\n' {
			at.line, at.column = at.line+1, 1
		}
		rest = rest[size:]
	}
	return nil
}
