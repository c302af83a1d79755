package job

import (
	"context"
	"encoding/hex"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// keyCheckTimeout limits CheckKeys.
const keyCheckTimeout = 5 * time.Second

// WrongKeyError marks an error in which a store rejected the access key or the secret key of a side.
// It leaves the message unchanged.
type WrongKeyError struct {
	error
	Side *Side
}

// Unwrap returns the underlying error.
func (e *WrongKeyError) Unwrap() error { return e.error }

// KeyProblem returns a few words, such as "wrong secret key", if message is that of a store which
// rejects the keys. Otherwise it returns "". It takes text because nodes report their errors as text.
func KeyProblem(message string) string {
	switch {
	case !strings.HasSuffix(message, wire.HintSecret) && !strings.HasSuffix(message, wire.HintKeys):
		return ""
	case strings.Contains(message, `"`): // The error names one object, whose URL a proxy may have altered.
		return ""
	case strings.Contains(message, "SignatureDoesNotMatch"):
		return "wrong secret key"
	case strings.Contains(message, "InvalidAccessKey"):
		return "unknown access key"
	}
	return "wrong access key or secret key"
}

// MarkWrongKey wraps err in a *WrongKeyError if it reports that the keys of one of the sides were
// rejected. Otherwise it returns err.
func (s Sides) MarkWrongKey(err error) error {
	if !isWrongKey(err) {
		return err
	}
	for _, side := range []*Side{s.Source, s.Destination} {
		if side != nil && strings.HasPrefix(err.Error(), string(side.Role)+" ") {
			return &WrongKeyError{err, side}
		}
	}
	return err
}

func isWrongKey(err error) bool { return err != nil && KeyProblem(err.Error()) != "" }

// CheckKeys contacts the buckets of the sides, and returns an error if one rejects the keys. It leaves
// all other problems to the job.
func (a *Env) CheckKeys(ctx context.Context, sides ...*Side) error {
	ctx, cancel := context.WithTimeout(ctx, keyCheckTimeout)
	defer cancel()
	for _, s := range sides {
		if a.Stores[s.At.Scheme].ListBuckets == nil {
			continue
		}
		if err := a.contact(ctx, s); isWrongKey(err) {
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
