package azblob

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// This file interprets the fields of a shared access signature
// (https://learn.microsoft.com/rest/api/storageservices/create-service-sas).

const hintOneBlob = "the SAS token is for one blob; check that it is complete, and that the URL names that blob"

// sasFields holds the parameters of a SAS token. It is empty for other credentials.
type sasFields struct{ url.Values }

func fieldsOf(token string) sasFields {
	values, _ := url.ParseQuery(token) // validated by sasOf
	return sasFields{values}
}

func (s *Store) sas() sasFields { return fieldsOf(s.secret.Load().sas) }

// IsBlobSAS reports whether a location is opened with a SAS token for a single blob. Without credentials,
// that token is the environment's.
func IsBlobSAS(l store.Location, c store.Credentials) bool {
	token := cmp.Or(c.SessionToken, c.SecretKey)
	choosesIdentity := l.Options.Has("anonymous") || l.Options.Has("managed_identity")
	if c == (store.Credentials{}) && !choosesIdentity {
		token = cmp.Or(getenv("AZURE_STORAGE_KEY"), getenv("AZURE_STORAGE_SAS_TOKEN"))
	}
	with, err := sasOf(token)
	return err == nil && fieldsOf(with.sas).isForBlob()
}

// isForBlob reports whether the token is for a single blob. Azure rejects a request for the container
// with AuthenticationFailed, as it does a wrong key (https://github.com/Azure/azure-sdk-for-net/issues/18108).
func (f sasFields) isForBlob() bool { return f.Get("sr") == "b" }

// mayRead reports whether the token may allow reading. A stored access policy hides the permissions.
func (f sasFields) mayRead() bool { return !f.Has("sp") || strings.Contains(f.Get("sp"), "r") }

// expiryInDetail extracts the expiry from an AuthenticationErrorDetail. Its two forms are in
// https://github.com/microsoft/AzureStorageExplorer/issues/3219 and .../6198.
var expiryInDetail = lazyre.New(`(?:Expiry|expiry time) \[([^\]]+)\]`)

// hintOfDates returns a hint if the token is not valid at the service's time now, and otherwise "".
// detail is from the error response. Only it shows the expiry of a stored access policy.
func (f sasFields) hintOfDates(now time.Time, detail string) string {
	expiries := []time.Time{parseSASTime(f.Get("se")), parseSASTime(f.Get("ske"))} // ske ends a user delegation key
	if m := expiryInDetail.FindStringSubmatch(detail); m != nil {
		expiries = append(expiries, wire.Date(m[1]))
	}
	for _, expiry := range expiries {
		if !expiry.IsZero() && !now.Before(expiry) {
			return "the SAS token expired at " + expiry.UTC().Format(time.RFC3339) + "; create a new one"
		}
	}
	if start := parseSASTime(f.Get("st")); start.After(now) {
		return "the SAS token is not valid before " + start.UTC().Format(time.RFC3339)
	}
	return ""
}

// parseSASTime returns the zero time if text has none of the forms at
// https://learn.microsoft.com/rest/api/storageservices/formatting-datetime-values.
func parseSASTime(text string) time.Time {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t
		}
	}
	return time.Time{}
}

// explainSAS improves the error for a request that Azure did not authenticate, if the store's token
// shows the reason. It reports whether it did.
func (s *Store) explainSAS(e *store.Error, w *wire.ResponseError, detail string) bool {
	token := s.sas()
	if !token.Has("sig") {
		return false
	}
	now := wire.Date(w.Header.Get("Date"))
	if now.IsZero() {
		now = s.now()
	}
	if hint := token.hintOfDates(now, detail); hint != "" {
		e.Hint = hint
		return true
	}
	if !token.isForBlob() || wire.CauseOf(e) != wire.CauseKeys {
		return false
	}
	if e.Key == "" {
		_ = store.Block(e, "the SAS token is for one blob", "it does not allow requests for the container") // It returns e.
	} else {
		e.Hint = hintOneBlob
	}
	return true
}
