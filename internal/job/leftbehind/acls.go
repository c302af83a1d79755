package leftbehind

import (
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// addACLs adds the entry for a sample of the objects' ACLs, which may be nil.
func (b *builder) addACLs(s *fsm.ACLSample) {
	switch {
	case s == nil, b.spec.Preserve.ACL: // A pass reports the ACLs that it cannot preserve.
	case s.Public > 0:
		detail := fmt.Sprintf("%d of %d sampled, such as %s", s.Public, s.Read, s.Example)
		b.add(client.Leftover{Code: codePublicObjects, Cause: CauseNotRequested, Detail: detail})
	case s.Complete:
	case s.Read == 0:
		b.add(client.Leftover{Code: "object.access", Cause: CauseUnknown})
	default:
		b.add(client.Leftover{Code: codeUnsampledACLs, Cause: CauseUnknown})
	}
}
