package s3

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Opening a store sends no requests.
func TestSelfContainedStoreIgnoresTheMachinesEndpoints(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	const profiles = `[default]
endpoint_url = https://default.invalid
region = fr-par
use_dualstack_endpoint = true
services = own
[services own]
s3 =
  endpoint_url = https://service.invalid
[profile named]
endpoint_url = https://named.invalid
region = nl-ams
`
	if err := os.WriteFile(file, []byte(profiles), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"AWS_CONFIG_FILE": file, "AWS_PROFILE": "", "AWS_REGION": "auto", "AWS_ENDPOINT_URL_S3": "https://variable.invalid",
		"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "false", "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	for query, want := range map[string]string{
		"":                     "https://bucket.s3.us-east-1.amazonaws.com us-east-1",
		"region=eu-west-1":     "https://bucket.s3.eu-west-1.amazonaws.com eu-west-1",
		"endpoint=own.invalid": "https://own.invalid/bucket us-east-1",
		"profile=named":        "https://named.invalid/bucket nl-ams",
	} {
		options, _ := url.ParseQuery(query)
		s, err := open(t.Context(), store.Config{
			Location:    store.Location{Scheme: "s3", Bucket: "bucket", Options: options},
			Credentials: store.Credentials{AccessKey: "AKIAEXAMPLE", SecretKey: "secret"}, SelfContained: true,
		})
		if err != nil {
			t.Fatalf("open(%q) = %v, want nil", query, err)
		}
		if got := s.base.String() + " " + s.region; got != want {
			t.Errorf("open(%q) uses %s, want %s", query, got, want)
		}
		_ = s.Close()
	}
}
