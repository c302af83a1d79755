// Package auth defines API tokens and their text form. The parts of a token are read through
// functions rather than methods, so that api/client can export the type without exposing its secret.
package auth

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"strings"
)

// A token is a single line of dot-separated parts: the version, the ID, the secret and, unless the
// token is only for loopback, the hash of the cluster's CA. The Authorization header omits the
// hash.
const (
	Version   = "brigade1"
	minSecret = 16 // in characters
)

const (
	// LocalID is the ID and the name of the token in a node's data directory.
	LocalID = "local"
	// SeedSize is the number of random bytes that a token is made from.
	SeedSize = 32
	// AuthoritySize is the size of the hash that identifies a cluster's certificate authority.
	AuthoritySize = sha256.Size
)

// Token is a bearer token. Its secret is never printed, logged or marshaled.
type Token struct {
	id, secret string
	authority  string // CA hash in base64url; empty if unknown
}

// New returns the token with the given ID whose secret encodes seed.
func New(id string, seed [SeedSize]byte) Token {
	return Token{id: id, secret: base64.RawURLEncoding.EncodeToString(seed[:])}
}

// DeriveID returns the ID of the named token generated from seed. The ID does not reveal the seed.
func DeriveID(seed [SeedSize]byte) string {
	h := sha256.Sum256(append([]byte("brigade token id "), seed[:]...))
	return hex.EncodeToString(h[:8])
}

// For returns a copy of t with the given CA hash. A zero hash removes the CA.
func (t Token) For(authority [AuthoritySize]byte) Token {
	t.authority = ""
	if authority != [AuthoritySize]byte{} {
		t.authority = base64.RawURLEncoding.EncodeToString(authority[:])
	}
	return t
}

// ID returns the ID under which the cluster stores t.
func ID(t Token) string { return t.id }

// Secret returns the secret part of t.
func Secret(t Token) string { return t.secret }

// Line returns t as it is written in a token file.
func Line(t Token) string {
	if t.authority == "" {
		return Bearer(t)
	}
	return Bearer(t) + "." + t.authority
}

// Bearer returns t as it is sent in the Authorization header.
func Bearer(t Token) string { return Version + "." + t.id + "." + t.secret }

// Pin returns the CA hash in t. ok is false if t has none.
func Pin(t Token) (hash [AuthoritySize]byte, ok bool) {
	raw, err := base64.RawURLEncoding.DecodeString(t.authority)
	if err != nil || len(raw) != AuthoritySize {
		return hash, false
	}
	return [AuthoritySize]byte(raw), true
}

// Parse parses a token. A bare secret is accepted as a local token, because the first release wrote
// them that way.
func Parse(text string) (t Token, ok bool) {
	if strings.ContainsFunc(text, isInvalidChar) {
		return Token{}, false
	}
	parts := strings.Split(text, ".")
	if len(parts) == 1 && len(text) >= minSecret {
		return Token{id: LocalID, secret: text}, true
	}
	if !isWellFormed(parts) {
		return Token{}, false
	}
	t = Token{id: parts[1], secret: parts[2]}
	if len(parts) == 4 {
		t.authority = parts[3]
		_, ok := Pin(t)
		return t, ok
	}
	return t, true
}

// isWellFormed reports whether parts holds a version, an ID, a secret and at most one more part.
func isWellFormed(parts []string) bool {
	if len(parts) < 3 || len(parts) > 4 {
		return false
	}
	version, id, secret := parts[0], parts[1], parts[2]
	return version == Version && id != "" && len(secret) >= minSecret
}

// isInvalidChar reports whether r cannot occur in a token.
func isInvalidChar(r rune) bool {
	return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", r)
}

// IsToken reports whether text is a complete token. A bare secret does not count, because it cannot
// be distinguished from other text.
func IsToken(text []byte) bool {
	text = bytes.TrimSpace(text)
	_, ok := Parse(string(text))
	return ok && bytes.HasPrefix(text, []byte(Version+"."))
}

// FileSizes returns every possible size of a token file in bytes: for local and named tokens, with
// and without a CA hash, and with any line ending.
func FileSizes() (sizes []int) {
	secret := base64.RawURLEncoding.EncodedLen(SeedSize)
	for _, id := range []int{len(LocalID), len(DeriveID([SeedSize]byte{}))} {
		for _, authority := range []int{0, 1 + base64.RawURLEncoding.EncodedLen(AuthoritySize)} {
			for end := range 3 {
				sizes = append(sizes, len(Version)+1+id+1+secret+authority+end)
			}
		}
	}
	return sizes
}

// String returns a placeholder, which keeps the token out of logs and errors.
func (Token) String() string { return "(token)" }

// Format writes a placeholder for every fmt verb.
func (t Token) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, t.String()) }

// LogValue returns a placeholder, which keeps the token out of logs.
func (t Token) LogValue() slog.Value { return slog.StringValue(t.String()) }

// MarshalText returns a placeholder, which keeps the token out of encoded output.
func (t Token) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// IsZero reports whether t is empty.
func (t Token) IsZero() bool { return t.secret == "" }

// Matches reports, in constant time, whether given is the secret of t.
func Matches(t Token, given string) bool {
	want, got := sha256.Sum256([]byte(t.secret)), sha256.Sum256([]byte(given))
	return !t.IsZero() && subtle.ConstantTimeCompare(want[:], got[:]) == 1
}
