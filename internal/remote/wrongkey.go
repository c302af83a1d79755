package remote

import (
	"errors"

	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// WrongKeyCode returns the code for an error in which a store rejects the credentials, or "" for any
// other error.
func WrongKeyCode(err error) reasoncode.Code {
	e, ok := errors.AsType[*store.Error](err)
	if !ok || e.Key != "" { // A proxy may have altered the URL of that one object.
		return ""
	}
	switch wire.CauseOf(e) {
	case wire.CauseSecret:
		return reasoncode.WrongSecret
	case wire.CauseCredentials:
		return reasoncode.WrongCredentials
	case wire.CauseKeys:
		return whichKey(e.Code)
	}
	return ""
}

// whichKey returns the key that a vendor's error code blames.
func whichKey(vendorCode string) reasoncode.Code {
	switch vendorCode {
	case "SignatureDoesNotMatch":
		return reasoncode.WrongSecret
	case "InvalidAccessKeyId", "InvalidAccessKey":
		return reasoncode.UnknownAccessKey
	}
	return reasoncode.WrongKeys
}
