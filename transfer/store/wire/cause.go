package wire

import (
	"errors"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Cause identifies the problem behind an error, for code that reacts to it.
type Cause int

// The causes. A provider states one by choosing its hint.
const (
	CauseOther       Cause = iota
	CauseKeys              // the server does not know the access key
	CauseSecret            // the signature is wrong
	CauseToken             // the session token is invalid or has expired
	CauseRights            // a permission is missing
	CauseBucket            // the bucket does not exist
	CauseClock             // the server rejected this machine's time
	CauseCorrected         // as CauseClock, but a retry will use the server's time
	CauseRenewed           // the credentials were rejected, but a retry will use other ones
	CauseCredentials       // the credentials were rejected, and the hint has a remedy of its own
	CauseMaybeRights       // a permission may be missing, and the hint names the other possibilities
	CauseUnknownCode       // the request was refused with an error code that the provider does not know
)

// Hints that state a cause in the terms of one vendor.
const (
	HintAzureKey    = "check the account name and account key, or the SAS token"
	HintAzureAccess = "check the credentials and their permissions, and that the account's network rules allow this machine"
	HintGoogleKey   = "the key was deleted, has expired or is incomplete; create a new one"
	HintGoogleToken = "the access token was rejected; check the credentials"
	HintUSSPassword = "check the operator (access_key) and its password (secret_key)"
	HintUSSOperator = "check the operator name, and check in the console that the operator is authorized for this service"
	HintUSSAccess   = HintUSSPassword + ", the operator's permissions, and this machine's clock"
)

// causes maps the shared hints to their causes. A cause is not a field of Rule, because providers in
// other modules state it by choosing one of these hints.
var causes = map[string]Cause{
	HintKeys: CauseKeys, HintSecret: CauseSecret, HintToken: CauseToken, HintRights: CauseRights,
	HintBucket: CauseBucket, HintClock: CauseClock, HintCorrected: CauseCorrected, HintRenewed: CauseRenewed,
	HintAzureKey: CauseKeys, HintAzureAccess: CauseMaybeRights,
	HintGoogleKey: CauseCredentials, HintGoogleToken: CauseCredentials,
	HintUSSPassword: CauseKeys, HintUSSOperator: CauseCredentials, HintUSSAccess: CauseMaybeRights,
	hintUnknownCode: CauseUnknownCode,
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
