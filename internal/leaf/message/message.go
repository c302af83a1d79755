// Package message gives an English sentence a code and arguments, from which the web UI and
// notifications build it in another language. The translations are in package catalog.
package message

import (
	"fmt"
	"strings"
)

// The codes that this package produces.
const (
	CodeStored = "stored" // see Stored
	CodeJoin   = "join"   // see Join
	CodeCount  = "count"  // see Count
)

// Message is a sentence, or one of its arguments. It is not modified after its creation.
type Message struct {
	Code string     `json:"code,omitempty"` // empty for a value that is never translated, such as a name
	Text string     `json:"text"`           // the whole message in English
	Args []*Message `json:"args,omitempty"`
}

// New returns a message whose text is formatted as by fmt.Sprintf. An argument that is a *Message is
// translated too. code must be a string literal, so that a test can find it. Nodes of different
// releases exchange messages, so change the code if the meaning of the arguments changes.
func New(code, format string, args ...any) *Message {
	m := &Message{Code: code, Text: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		inner, ok := arg.(*Message)
		if !ok || inner == nil {
			inner = &Message{Text: fmt.Sprint(arg)}
		}
		m.Args = append(m.Args, inner)
	}
	return m
}

// Stored returns a message for text that exists only in English, such as a reason in the state or
// the error of a store. It returns nil if text is empty.
func Stored(text string) *Message {
	if text == "" {
		return nil
	}
	return &Message{Code: CodeStored, Text: text}
}

// Join returns a message that consists of two clauses, separated by a semicolon.
func Join(first, second *Message) *Message { return New(CodeJoin, "%s; %s", first, second) }

// Count returns an argument for a result of display.Plural. A translation gets only the number.
func Count(plural string) *Message {
	number, _, _ := strings.Cut(plural, " ")
	return &Message{Code: CodeCount, Text: plural, Args: []*Message{{Text: number}}}
}

// String returns the English text, or "" if m is nil.
func (m *Message) String() string {
	if m == nil {
		return ""
	}
	return m.Text
}
