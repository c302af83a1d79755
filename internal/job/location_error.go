package job

import (
	"errors"

	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// wildcardError makes an error match store.ErrWildcard without changing its message.
type wildcardError struct{ error }

func (e wildcardError) Unwrap() []error { return []error{e.error, store.ErrWildcard} }

// keepWildcard returns err, which quotes cause, so that it matches store.ErrWildcard if cause does.
func keepWildcard(cause, err error) error {
	if errors.Is(cause, store.ErrWildcard) {
		return wildcardError{err}
	}
	return err
}

// IsWildcardError reports whether err rejects a wildcard in a location, directly or as the result of a
// preflight check.
func IsWildcardError(err error) bool {
	if d := protocol.DiagnosisOf(err); d != nil {
		return reasoncode.Split(d.Codes).Has(reasoncode.Wildcard)
	}
	return errors.Is(err, store.ErrWildcard)
}
