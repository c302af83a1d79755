package setting

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxDepth is the maximum nesting of elements. The documents of S3 need 6 levels.
const maxDepth = 32

// element is an XML element. Documents are kept as trees instead of structs, so that a condition
// which Brigade does not know is never dropped from a rule that deletes objects.
type element struct {
	name     string
	text     string // "" if the element has children
	children []*element
}

func parseXML(document []byte) (*element, error) {
	decoder := xml.NewDecoder(bytes.NewReader(document))
	var open []*element
	var text []byte
	for {
		token, err := decoder.Token()
		if err != nil {
			return nil, fmt.Errorf("invalid XML: %w", err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			if len(open) == maxDepth {
				return nil, errors.New("invalid XML: the elements are nested too deeply")
			}
			open, text = append(open, &element{name: token.Name.Local}), text[:0]
		case xml.CharData:
			text = append(text, token...)
		case xml.EndElement:
			e := open[len(open)-1]
			open = open[:len(open)-1]
			if len(e.children) == 0 && (len(bytes.TrimSpace(text)) > 0 || e.holdsUserText()) {
				e.text = string(text)
			}
			if len(open) == 0 {
				return e, nil
			}
			parent := open[len(open)-1]
			parent.children = append(parent.children, e)
		}
	}
}

// holdsUserText reports whether white space alone is a value of e, and not indentation.
func (e *element) holdsUserText() bool {
	return strings.Contains(e.name, "Prefix") || e.name == "Key" || e.name == "Value"
}

// nested returns a chain of elements with the given names. The innermost one contains text.
func nested(text string, names ...string) *element {
	if len(names) == 1 {
		return &element{name: names[0], text: text}
	}
	return &element{name: names[0], children: []*element{nested(text, names[1:]...)}}
}

// textAt returns the text of the descendant at path, or "" if there is none.
func (e *element) textAt(path ...string) string {
	if len(path) == 0 {
		return e.text
	}
	for _, child := range e.children {
		if child.name == path[0] {
			return child.textAt(path[1:]...)
		}
	}
	return ""
}

// contains reports whether e has a descendant with the given name.
func (e *element) contains(name string) bool {
	return slices.ContainsFunc(e.children, func(child *element) bool { return child.name == name || child.contains(name) })
}

// hasText reports whether e or a descendant has the given name and text.
func (e *element) hasText(name, text string) bool {
	return e.name == name && e.text == text || slices.ContainsFunc(e.children, func(child *element) bool { return child.hasText(name, text) })
}

// remove removes all descendants that match.
func (e *element) remove(match func(*element) bool) {
	e.children = slices.DeleteFunc(e.children, match)
	for _, child := range e.children {
		child.remove(match)
	}
}

func (e *element) removeNamed(names ...string) {
	e.remove(func(e *element) bool { return slices.Contains(names, e.name) })
}

// value returns the Value of the document whose root is e.
func (e *element) value() Value {
	var b bytes.Buffer
	e.write(&b, ` xmlns="http://s3.amazonaws.com/doc/2006-03-01/"`)
	return newValue(b.Bytes(), strings.Join(e.canonical(), ""))
}

func (e *element) write(b *bytes.Buffer, attributes string) {
	b.WriteString("<" + e.name + attributes + ">")
	_ = xml.EscapeText(b, []byte(e.text)) // Writing to a buffer cannot fail.
	for _, child := range e.children {
		child.write(b, "")
	}
	b.WriteString("</" + e.name + ">")
}

// defaults holds the values that mean the same as an absent element.
var defaults = map[string]string{
	"MaxAgeSeconds": "0", "ExpiredObjectDeleteMarker": "false", "ExpiredObjectAllVersions": "false",
	"MfaDelete": "Disabled", "MFADelete": "Disabled", "ExcludeFolders": "false",
	store.LifecycleMinSize: store.DefaultLifecycleMinSize,
}

// canonical returns the terms that e contributes to the meaning of its parent.
func (e *element) canonical() (terms []string) {
	if len(e.children) == 0 {
		return e.canonicalText()
	}
	for _, child := range e.children {
		terms = append(terms, child.canonical()...)
	}
	// A lifecycle rule's conditions may be in the rule itself, in Filter, or in Filter>And.
	if len(terms) == 0 || e.name == "Filter" || e.name == "And" {
		return terms
	}
	if e.name != "CORSConfiguration" && e.name != "RoutingRules" { // In these, the first match wins.
		slices.Sort(terms)
	}
	return []string{e.name + "{" + strings.Join(terms, " ") + "}"}
}

func (e *element) canonicalText() []string {
	text := e.text
	switch {
	case e.name == "ReplaceKeyPrefixWith": // An empty one removes the prefix.
	case e.name == "EventBridgeConfiguration": // It is always empty, and turns on all events.
	case text == "", text == defaults[e.name], e.name == "ID": // Servers generate missing rule IDs.
		return nil
	case e.name == "AllowedHeader", e.name == "ExposeHeader":
		text = strings.ToLower(text)
	case e.name == "Date":
		if date, err := time.Parse(time.RFC3339Nano, text); err == nil {
			text = date.UTC().Format(time.RFC3339Nano)
		}
	}
	return []string{e.name + "=" + strconv.Quote(text)}
}
