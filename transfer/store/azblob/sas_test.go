package azblob

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// rejectingSAS opens a store with a token that the service rejects on 2026-06-25. The response is that
// in https://github.com/floci-io/floci-az/issues/89.
func rejectingSAS(t *testing.T, token, detail string) *Store {
	t.Helper()
	s := answering(t, store.RoleSource, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", "Thu, 25 Jun 2026 01:31:57 GMT")
		w.Header().Set("X-Ms-Error-Code", "AuthenticationFailed")
		w.WriteHeader(http.StatusForbidden)
		_, _ = fmt.Fprintf(w, "<Error><AuthenticationErrorDetail>%s</AuthenticationErrorDetail></Error>", detail)
	})
	if err := s.Renew(t.Context(), store.Credentials{SessionToken: "sig=signature&" + token}); err != nil {
		t.Fatalf("Renew() error = %v, want nil", err)
	}
	return s
}

func TestSASOutsideItsDates(t *testing.T) {
	for token, want := range map[string]string{
		"sr=b&se=2026-06-25T00:31:00Z":      "expired at 2026-06-25T00:31:00Z",
		"sr=c&se=2026-06-25T00:31Z":         "expired at 2026-06-25T00:31:00Z",
		"sr=c&se=2099-01-01&ske=2026-06-01": "expired at 2026-06-01T00:00:00Z",
		"sr=b&st=2026-07-01&se=2099-01-01":  "not valid before 2026-07-01T00:00:00Z",
		"sr=c&se=2026-06-26":                "or the SAS token", // The service's clock counts.
	} {
		s := rejectingSAS(t, token, "")
		_, statErr := s.Stat(t.Context(), "k")
		_, checkErr := s.Check(t.Context())
		for _, err := range []error{statErr, checkErr} {
			if store.ClassOf(err) != store.Auth || store.IsDenied(err) || !strings.Contains(err.Error(), want) {
				t.Errorf("error with %s = %v, want a rejection with %q", token, err, want)
			}
		}
	}
}

func TestExpiryOfStoredPolicyComesFromResponse(t *testing.T) {
	s := rejectingSAS(t, "sr=c&si=policy", "Signed expiry time [Thu, 25 Jun 2026 00:31:00 GMT] must be after signed start time")
	if _, err := s.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "expired at 2026-06-25T00:31:00Z") {
		t.Errorf("Check() error = %v, want the expiry", err)
	}
}

// The detail is from https://github.com/Azure/azure-sdk-for-net/issues/18108.
func TestBlobSASNeedsNoListing(t *testing.T) {
	const detail = "The specified signed resource is not allowed for the this resource level"
	for _, token := range []string{"sr=b&sp=rcw", "sr=b&si=policy"} {
		s := rejectingSAS(t, token, detail)
		if _, err := s.Check(t.Context()); err != nil {
			t.Errorf("Check() with %s: error = %v, want nil", token, err)
		}
		if _, err := s.Stat(t.Context(), "other"); store.IsDenied(err) || !strings.Contains(fmt.Sprint(err), "one blob") {
			t.Errorf("Stat() with %s: error = %v, want a rejection that names the token's scope", token, err)
		}
	}
	if _, err := rejectingSAS(t, "sr=b&sp=cw", detail).Check(t.Context()); !store.IsDenied(err) {
		t.Errorf("Check() with a write-only token: error = %v, want a denial", err)
	}
}
