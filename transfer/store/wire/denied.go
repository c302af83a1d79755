package wire

import (
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// NameDenied returns e. If e is a 403 response that shows no cause other than a missing permission,
// its message then names that permission; see store.Permissions.Deny.
func NameDenied(names *store.Permissions, e *store.Error) *store.Error {
	if e.Status == http.StatusForbidden && CauseOf(e) == CauseRights {
		return names.Deny(e)
	}
	return e
}
