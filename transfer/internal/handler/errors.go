package handler

import (
	"errors"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
)

var (
	// ErrVanished means that the source object no longer exists.
	ErrVanished = errors.New("gone from the source")
	// ErrVersionChanged means that the source changed after it was listed and before anything was read.
	ErrVersionChanged = errors.New("it is no longer the version that was listed")
)

// SourceError marks an error as coming from the source, so that it is not attributed to the
// destination. It has the same class as the error it wraps.
type SourceError struct{ Err error }

// Error returns the cause, after the text of record.CodeSourceError.
func (e *SourceError) Error() string { return record.CodeSourceError.Text() + e.Err.Error() }

// Unwrap returns the cause.
func (e *SourceError) Unwrap() error { return e.Err }

// FromSource marks err as coming from the source. It returns nil, already marked and task-aborting
// errors unchanged.
func FromSource(err error) error {
	if err == nil || request.IsAborted(err) || IsFromSource(err) {
		return err
	}
	return &SourceError{err}
}

// IsFromSource reports whether err came from the source.
func IsFromSource(err error) bool {
	var marked *SourceError
	return errors.As(err, &marked)
}

// DamageNote returns the corruption note in a failure reason, or "" if there is none. A key with
// such a note remains failed if its source vanishes, because neither store has a good copy.
func DamageNote(reason string) string {
	for _, code := range []record.Code{record.CodeDamagedRemoved, record.CodeDamagedKept} {
		if code.In(reason) {
			return code.Text()
		}
	}
	return ""
}

// GoneAfterDamage returns the failure reason for a key whose source vanished after a corrupt copy.
func GoneAfterDamage(note string) string { return "gone from the source; " + note }
