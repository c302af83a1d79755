package report

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
)

// Seal is a signed statement, together with its signature and public key.
type Seal struct {
	Statement string            `json:"statement"` // the exact JSON bytes that were signed
	Signature []byte            `json:"signature"` // Ed25519
	PublicKey ed25519.PublicKey `json:"public_key"`

	pages map[string][]byte // the pages that Statement.Pages names; nil in a seal that was read from a report
}

// SealOf returns the seal in a node's response.
func SealOf(p *client.Proof) *Seal { return &Seal{p.Statement, p.Signature, p.PublicKey, p.Pages} }

// Response returns the seal as a node sends it. read is the number of records.
func (s *Seal) Response(read int64) *client.Proof {
	return &client.Proof{Read: read, Statement: s.Statement, Signature: s.Signature, PublicKey: s.PublicKey, Pages: s.pages}
}

// Signer signs statements.
type Signer interface {
	SignReport(statement []byte) (signature []byte, public ed25519.PublicKey)
}

// Sign renders the HTML reports of a statement, adds their hashes to it, and signs it.
func Sign(s *Statement, by Signer) (*Seal, error) {
	_, public := by.SignReport(nil) // The pages show the key's fingerprint.
	pages, err := renderPages(s, Fingerprint(public))
	if err != nil {
		return nil, err
	}
	s.Pages = map[string]string{}
	for lang, body := range pages {
		s.Pages[lang] = pageHash(body)
	}
	text, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("encode statement: %w", err)
	}
	signature, public := by.SignReport(text)
	return &Seal{string(text), signature, public, pages}, nil
}

// ErrSignature means that a statement does not match its signature.
var ErrSignature = errors.New("invalid signature: the signed summary was modified, or was not signed with the key in the report")

// Open verifies the signature and decodes the statement.
func (s *Seal) Open() (*Statement, error) {
	if len(s.PublicKey) != ed25519.PublicKeySize || !ed25519.Verify(s.PublicKey, []byte(s.Statement), s.Signature) {
		return nil, ErrSignature
	}
	var st Statement
	if err := json.Unmarshal([]byte(s.Statement), &st); err != nil {
		return nil, fmt.Errorf("read the signed summary: %w", err)
	}
	if st.Format != Format && st.Format != Format2 {
		return nil, fmt.Errorf("unsupported report format %.40q; this version reads %s and %s", st.Format, Format, Format2)
	}
	return &st, nil
}

// Fingerprint returns the fingerprint of the signing key.
func (s *Seal) Fingerprint() string { return Fingerprint(s.PublicKey) }

// Fingerprint returns the first 16 bytes of the SHA-256 hash of key, as 32 hex digits.
func Fingerprint(key ed25519.PublicKey) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:16])
}
