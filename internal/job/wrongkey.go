package job

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// keyCheckTimeout limits CheckKeys.
const keyCheckTimeout = 5 * time.Second

// WrongKeyError marks an error in which a store rejected the credentials of a side.
// It leaves the message unchanged.
type WrongKeyError struct {
	error
	Side  *Side
	Codes reasoncode.Set
}

// Unwrap returns the underlying error.
func (e *WrongKeyError) Unwrap() error { return e.error }

// KeyProblem returns a few words, such as "wrong secret key", if codes say that a pair of keys must be
// entered again. Otherwise it returns "".
func KeyProblem(codes reasoncode.Set) string {
	switch {
	case codes.Has(reasoncode.WrongSecret):
		return "wrong secret key"
	case codes.Has(reasoncode.UnknownAccessKey):
		return "unknown access key"
	case codes.Has(reasoncode.WrongKeys):
		return "wrong access key or secret key"
	}
	return ""
}

// MarkWrongKey wraps err in a *WrongKeyError if its diagnosis says that the credentials of one of the
// sides were rejected. Otherwise it returns err.
func (s Sides) MarkWrongKey(err error) error {
	if d := protocol.DiagnosisOf(err); d != nil {
		return cmp.Or(s.wrongKey(err, reasoncode.Split(d.Codes), d.Side), err)
	}
	return err
}

// ReportedWrongKey returns a *WrongKeyError if a node has reported that the credentials of one of the
// sides were rejected, and otherwise nil. Stored reports may have only the text.
func (s Sides) ReportedWrongKey(text, codes, role string) error {
	return s.wrongKey(errors.New(text), reasoncode.OfError(codes, text), reasoncode.SideOfError(role, text))
}

func (s Sides) wrongKey(err error, codes reasoncode.Set, role string) error {
	if KeyProblem(codes) == "" && !codes.Has(reasoncode.WrongCredentials) {
		return nil
	}
	for _, side := range []*Side{s.Source, s.Destination} {
		if side != nil && string(side.Role) == role {
			return &WrongKeyError{err, side, codes}
		}
	}
	return nil
}

// CheckKeys contacts the buckets of the sides, and returns an error if one rejects the keys. It leaves
// all other problems to the job.
func (a *Env) CheckKeys(ctx context.Context, sides ...*Side) error {
	ctx, cancel := context.WithTimeout(ctx, keyCheckTimeout)
	defer cancel()
	for _, s := range sides {
		if a.Stores[s.At.Scheme].ListBuckets == nil {
			continue
		}
		if err := a.contact(ctx, s); remote.WrongKeyCode(err) != "" {
			return err
		}
	}
	return nil
}

// contact sends one request to the side's bucket.
func (a *Env) contact(ctx context.Context, s *Side) error {
	nonce, err := NewNonce()
	if err != nil {
		return err
	}
	o, err := a.newOpenedSide(ctx, s, hex.EncodeToString(nonce), 1)
	if err != nil {
		return err
	}
	defer func() { _ = o.Store.Close() }() // nothing was written
	_, err = o.Store.Check(ctx)
	return s.WrapError(err)
}
