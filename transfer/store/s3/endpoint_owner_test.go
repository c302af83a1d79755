package s3

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// This test sends no requests.
func TestRemoteKeepsTheServerThatIsMeantForItsKey(t *testing.T) {
	const server, amazon = "http://127.0.0.1:1", "https://s3.us-east-1.amazonaws.com"
	const endpoint, otherKeys = "endpoint_url = " + server + "\n", "aws_access_key_id = AKIA2\naws_secret_access_key = s\n"
	for name, c := range map[string]struct{ variable, variableKey, profile, key, want string }{
		"variable":                             {"AWS_ENDPOINT_URL", "", "", "nas", server},
		"variable for S3":                      {"AWS_ENDPOINT_URL_S3", "", "", "nas", server},
		"variables with another key":           {"AWS_ENDPOINT_URL", "other", "", "nas", server},
		"profile with another key":             {"", "", endpoint + otherKeys, "nas", server},
		"anonymous":                            {"AWS_ENDPOINT_URL", "", "", "", amazon},
		"Amazon's key":                         {"AWS_ENDPOINT_URL", "", "", "AKIA1", amazon},
		"Amazon's key, also in the variables":  {"AWS_ENDPOINT_URL", "AKIA1", "", "AKIA1", server},
		"Amazon's key, also in the profile":    {"", "", endpoint + otherKeys, "AKIA2", server},
		"Amazon's key, another in the profile": {"", "AKIA1", endpoint + otherKeys, "AKIA1", amazon},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "config")
			if err := os.WriteFile(file, []byte("[default]\n"+c.profile), 0o600); err != nil {
				t.Fatal(err)
			}
			for name, value := range map[string]string{
				"AWS_CONFIG_FILE": file, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_PROFILE": "", "AWS_REGION": "us-east-1",
				"AWS_ENDPOINT_URL": "", "AWS_ENDPOINT_URL_S3": "", "AWS_ACCESS_KEY_ID": c.variableKey, "AWS_SECRET_ACCESS_KEY": "s",
				"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "false", "AWS_EC2_METADATA_DISABLED": "true",
			} {
				t.Setenv(name, value)
				if value == "" {
					_ = os.Unsetenv(name) // Setenv restores it.
				}
			}
			if c.variable != "" {
				t.Setenv(c.variable, server)
			}
			cfg := store.Config{Location: store.Location{Scheme: "s3", Bucket: "bucket"}, SelfContained: true}
			if c.key != "" {
				cfg.Credentials = store.Credentials{AccessKey: c.key, SecretKey: "secret"}
			}
			if got, err := Endpoint(t.Context(), cfg); got != c.want {
				t.Errorf("Endpoint() = %q, %v, want %q", got, err, c.want)
			}
			if got, want := Ignored(t.Context(), cfg), c.want == amazon; strings.Contains(got, server) != want {
				t.Errorf("Ignored() = %q, want a message that names the server = %v", got, want)
			}
		})
	}
}
