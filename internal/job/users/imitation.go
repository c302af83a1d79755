package users

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Some servers, such as RustFS, export their users as MinIO does, but differ in their other admin calls
// and in their built-in policies. Their users are left to the operator, like those of any other server.

// withoutAdminAPI is a Server that supports no request.
func withoutAdminAPI(context.Context, store.AdminRequest) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

// isAtImitation reports whether the destination only imitates MinIO's admin API. It sends a request only if
// that matters, because keys have to be created or something clashes.
func (c *comparison) isAtImitation(ctx context.Context) bool {
	hasWork := len(c.missing.Keys) > 0 || len(c.problems) > 0
	if c.Switched || !hasWork {
		return false
	}
	own, err := c.ownAccount(ctx)
	if err != nil {
		return errors.Is(err, errors.ErrUnsupported)
	}
	return own.AccountName == "" // MinIO always sends one.
}

// ownAccount returns the destination's view of the job's key.
func (c *comparison) ownAccount(ctx context.Context) (account, error) {
	if c.own == nil {
		own, err := c.Destination.account(ctx, store.Credentials{})
		if err != nil {
			return account{}, err
		}
		c.own = &own
	}
	return *c.own, nil
}
