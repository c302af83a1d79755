package fsm

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Role determines what the holder of an API token may do. Each role includes the permissions of the
// roles listed before it.
type Role string

// The roles, from least to most privileged.
const (
	Viewer   Role = "viewer"   // can read everything except secrets
	Operator Role = "operator" // can also control jobs and drain nodes
	Admin    Role = "admin"    // can do everything
)

// EventSender is the role of a token that can only submit events and changes for one job. It is not
// one of the ranked roles, so a version that does not know it grants it nothing.
const EventSender Role = "events"

// Valid reports whether r is one of the ranked roles.
func (r Role) Valid() bool { return r == Viewer || r == Operator || r == Admin }

// Limits on stored tokens and history events.
const (
	MaxTokens   = 1000
	MaxHistory  = 1000 // number of events kept; older ones are dropped
	MaxEvent    = 512  // combined size of an event's strings, in bytes
	tokenIDSize = 8
	hashSize    = 32
)

// Token is the stored form of an API token. It never contains the secret itself.
type Token struct {
	ID      string `json:"id"` // 16 hex digits
	Name    string `json:"name"`
	Role    Role   `json:"role"`
	Hash    []byte `json:"hash"` // SHA-256 of the secret
	Created int64  `json:"created"`
	Expires int64  `json:"expires,omitempty"` // Unix nanoseconds; 0 means it never expires
	// Job and Nonce identify the job of a token with the role EventSender.
	Job   string `json:"job,omitempty" level:"2"`
	Nonce []byte `json:"nonce,omitempty" level:"2"`
}

// Event is an entry in the cluster's history. It records an action and who requested it.
type Event struct {
	Number  uint64 `json:"number"` // sequence number, starting at 1 with no gaps
	At      int64  `json:"at"`
	Actor   string `json:"actor"`           // name of the token that was used
	Token   string `json:"token,omitempty"` // ID of that token
	Role    Role   `json:"role"`
	From    string `json:"from,omitempty"` // address of the client
	Node    string `json:"node,omitempty"` // ID of the node that received the request
	Request string `json:"request,omitempty"`
	Verb    string `json:"verb"`
	Target  string `json:"target,omitempty"`
	// Reason is that of a command that pauses or cancels a job. Only applyRecorded sets it.
	Reason string `json:"reason,omitempty" level:"7"`
}

// Token returns the token with the given ID, or nil if there is none.
func (s *State) Token(id string) *Token { return s.tokens[id] }

// Tokens returns all tokens ordered by name.
func (s *State) Tokens() []*Token {
	return slices.SortedFunc(maps.Values(s.tokens), func(a, b *Token) int { return strings.Compare(a.Name, b.Name) })
}

// History returns the retained events, oldest first. The caller must not modify the slice.
func (s *State) History() []Event { return s.history }

// putToken creates a token. Creating an identical token again succeeds, but reusing its name or ID
// for a different token returns ErrTokenExists.
func (s *State) putToken(c PutToken) error {
	switch {
	case !isHexID(c.ID, tokenIDSize):
		return invalid("malformed token ID (length %d)", len(c.ID))
	case !validSetting(c.Name):
		return invalid("malformed token name %q", truncate(c.Name))
	case c.Job != "" && c.Role != EventSender:
		return invalid("only a token with the role %s belongs to a job", EventSender)
	case c.Job != "" && (s.jobs[c.Job] == nil || !bytes.Equal(s.jobs[c.Job].Nonce, c.Nonce)):
		return ErrNoJob
	case c.Job == "" && !c.Role.Valid():
		return invalid("unknown role %q", truncate(string(c.Role)))
	case len(c.Hash) != hashSize:
		return invalid("token hash has the wrong length (%d)", len(c.Hash))
	case c.Lifetime < 0:
		return invalid("token lifetime is negative (%d ns)", c.Lifetime)
	}
	made := &Token{ID: c.ID, Name: c.Name, Role: c.Role, Hash: c.Hash, Created: c.At}
	if c.Job != "" {
		made.Job, made.Nonce = c.Job, c.Nonce
	}
	if c.Lifetime > 0 {
		made.Expires = c.At + c.Lifetime
		if made.Expires <= c.At {
			return invalid("token lifetime is too long (%d ns)", c.Lifetime)
		}
	}
	for _, t := range s.tokens {
		if c.isRepeatOf(t) {
			return nil
		}
		if t.ID == c.ID || t.Name == c.Name {
			return ErrTokenExists
		}
	}
	if len(s.tokens) >= MaxTokens {
		return ErrTooManyTokens
	}
	changed := cloneMap(s.tokens)
	changed[c.ID] = made
	s.tokens = changed
	return nil
}

// isRepeatOf reports whether t is the result of an earlier application of the command.
func (c PutToken) isRepeatOf(t *Token) bool {
	sameIdentity := t.ID == c.ID && t.Name == c.Name
	sameAccess := t.Role == c.Role && bytes.Equal(t.Hash, c.Hash)
	return sameIdentity && sameAccess
}

func (s *State) removeToken(c RemoveToken) error {
	if s.tokens[c.ID] == nil {
		return ErrNoToken
	}
	changed := maps.Clone(s.tokens)
	delete(changed, c.ID)
	s.tokens = changed
	return nil
}

// applyRecorded applies the wrapped command, if any, and adds the event to the history unless the
// command is rejected. If the history already contains the event, it does nothing. That happens
// when a request is resent because the leader was lost before it responded.
func (s *State) applyRecorded(c Recorded) error {
	if err := c.Event.check(); err != nil {
		return err
	}
	if s.inHistory(&c.Event) {
		return nil
	}
	if c.Command != nil {
		if err := s.apply(c.Command); err != nil {
			return err
		}
	}
	s.lastEvent++
	c.Event.Number, c.Event.Reason = s.lastEvent, s.recordedReason(c.Command)
	// Existing elements are never overwritten, so snapshots can share the slice.
	s.history = append(s.history, c.Event)
	if over := len(s.history) - MaxHistory; over > 0 {
		s.history = s.history[over:]
	}
	return nil
}

// recordedReason returns Event.Reason for a command.
func (s *State) recordedReason(c Command) string {
	if s.level < journalLevel {
		return ""
	}
	switch c := c.(type) {
	case PauseJob:
		return truncate(c.Reason)
	case CancelJob:
		return truncate(c.Reason)
	}
	return ""
}

func (s *State) inHistory(e *Event) bool {
	if e.Request == "" {
		return false
	}
	return slices.ContainsFunc(s.history, func(old Event) bool {
		return old.Request == e.Request && old.Verb == e.Verb && old.Target == e.Target
	})
}

// check rejects an event that is incomplete, too large for the history, or unsafe to print on a
// terminal.
func (e *Event) check() error {
	texts := []string{e.Actor, e.Token, string(e.Role), e.From, e.Node, e.Request, e.Verb, e.Target}
	size := 0
	for _, text := range texts {
		size += len(text)
		if !isPrintable(text) {
			return invalid("history event contains unprintable text")
		}
	}
	complete := e.Actor != "" && e.Verb != "" && e.Role.Valid()
	numbered := e.Number != 0 // Only applyRecorded assigns numbers.
	if size > MaxEvent || !complete || numbered {
		return invalid("history event is malformed or too large (%d bytes)", size)
	}
	return nil
}

func isPrintable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// ValidTokenName reports whether name consists of 1 to 64 ASCII letters, digits, dots, underscores
// and hyphens.
func ValidTokenName(name string) bool { return validSetting(name) }
