//go:build integration

package probe

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func expectCodes(t *testing.T, cfg store.Config, want string) {
	t.Helper()
	if result := run(t, cfg, false); result.Check(Credentials).Codes != want {
		t.Errorf("Run() = %+v, want the code %s for the credentials", result, want)
	}
}

func TestWrongKeysHaveACodeAtEveryVendor(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"s3": "wrong_secret", "oss": "wrong_secret", "cos": "wrong_secret", "bos": "wrong_secret", "kodo": "wrong_keys", "uss": "wrong_keys",
	} {
		t.Run(name, func(t *testing.T) {
			cfg, _ := starters[name](t)
			cfg.Credentials.SecretKey = "mistyped"
			expectCodes(t, cfg, want)
		})
	}
	// The emulators of these two vendors do not reject credentials as the services do.
	rejecting := func(status int, body string) string {
		return fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }))
	}
	azure := rejecting(http.StatusForbidden, "<Error><Code>AuthenticationFailed</Code></Error>")
	expectCodes(t, configFor("azblob", azure, "bucket", "account", "bWlzdHlwZWQ=", "account", "account"), "wrong_keys")
	google := rejecting(http.StatusUnauthorized, `{"error":{"code":401,"errors":[{"reason":"authError"}]}}`)
	expectCodes(t, configFor("gs", google, "bucket", "token", "mistyped", "user_project", "project"), "wrong_credentials")
}
