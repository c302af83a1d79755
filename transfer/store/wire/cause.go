package wire

import (
	"errors"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Cause identifies the problem behind an error, for code that reacts to it.
type Cause int

// The causes. Each belongs to the hint of the same name.
const (
	CauseOther     Cause = iota
	CauseKeys            // the server does not know the access key
	CauseSecret          // the signature is wrong
	CauseToken           // the session token is invalid or has expired
	CauseRights          // a permission is missing
	CauseBucket          // the bucket does not exist
	CauseClock           // the server rejected this machine's time
	CauseCorrected       // as CauseClock, but a retry will use the server's time
	CauseRenewed         // the credentials were rejected, but a retry will use other ones
)

// causes maps the shared hints to their causes. A cause is not a field of Rule, because providers in
// other modules state it by choosing one of these hints.
var causes = map[string]Cause{
	HintKeys: CauseKeys, HintSecret: CauseSecret, HintToken: CauseToken, HintRights: CauseRights,
	HintBucket: CauseBucket, HintClock: CauseClock, HintCorrected: CauseCorrected, HintRenewed: CauseRenewed,
}

// Cause returns the cause of the errors that r applies to.
func (r Rule) Cause() Cause { return causes[r.Hint] }

// CauseOf returns the cause of the *store.Error in err's chain, or CauseOther if there is none.
func CauseOf(err error) Cause {
	if e, ok := errors.AsType[*store.Error](err); ok {
		return causes[e.Hint]
	}
	return CauseOther
}
