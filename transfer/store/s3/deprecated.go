package s3

import (
	"context"
	"errors"
)

// DeletesExpire returns false.
//
// Deprecated: Delete requests no longer expire.
func (s *Store) DeletesExpire(context.Context) (bool, error) { return false, nil }

// DeleteExpiring returns errors.ErrUnsupported.
//
// Deprecated: Use DeleteIf.
func (s *Store) DeleteExpiring(context.Context, string, string) error { return errors.ErrUnsupported }

// ServerName returns the Server header of the first response, or "".
//
// Deprecated: Use Software, which a proxy does not mislead.
func (s *Store) ServerName() string { return s.serverFacts().header }
