package page

import (
	"strings"
	"testing"
)

func TestMaskSecrets(t *testing.T) {
	const rest = "\nfilter:\n  keys_from: /a\n  exclude:\n    - secret files\n"
	for _, text := range []string{
		"  secret_key: hunter2", "secret_key:hunter2", "secret_key hunter2", "secretKey=hunter2", "secert_key：hunter2",
		"session_token: |\n  hunter2", "secret_key:\r\n  hunter2", `{"access_key":"a","secret_key":"x}hunter2"}`,
		"source: {url: a, secret_key: x,hunter2}", "# source.secret_key: 'hunter2", "url: s3://me:hunter2@bucket",
	} {
		if got := maskSecrets(text + rest); strings.Contains(got, "hunter2") || !strings.HasSuffix(got, rest) {
			t.Errorf("maskSecrets(%q) = %q, want only the secret masked", text+rest, got)
		}
	}
}
