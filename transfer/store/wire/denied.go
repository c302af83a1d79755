package wire

import (
	"fmt"
	"net/http"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// publicAccessBlocked matches Amazon's messages for a public policy or ACL, such as "... because
// public policies are blocked by the BlockPublicPolicy block public access setting". Long ARNs can
// push the name of the setting beyond maxMessage.
var publicAccessBlocked = lazyre.New(`(?i)BlockPublic(Policy|Acls)|because public (polic|ACL|access control)`)

// NameDenied returns e. If e is a 403 response that shows no cause other than a missing permission,
// its message then names that permission; see store.Permissions.Deny. A 403 with an unknown code names
// none; see store.DenyUnexplained.
func NameDenied(names *store.Permissions, e *store.Error) *store.Error {
	switch {
	case e.Status != http.StatusForbidden:
		return e
	case CauseOf(e) == CauseUnknownCode:
		return store.DenyUnexplained(e)
	case CauseOf(e) != CauseRights:
		return e
	case publicAccessBlocked.MatchString(fmt.Sprint(e.Err)):
		return store.Block(e, "Block Public Access is on", "turn it off for the bucket and the account if the copy should be public")
	}
	return names.Deny(e)
}
