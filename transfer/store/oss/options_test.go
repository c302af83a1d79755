package oss

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/providertest"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

func TestLocations(t *testing.T) {
	for _, c := range []struct{ url, base, region string }{
		{"oss://photos/2019/?endpoint=oss-cn-hangzhou.aliyuncs.com", "https://photos.oss-cn-hangzhou.aliyuncs.com", "cn-hangzhou"},
		{"oss://photos/?endpoint=http://OSS-cn-hangzhou-internal.aliyuncs.com", "http://photos.oss-cn-hangzhou-internal.aliyuncs.com", "cn-hangzhou"},
		{"oss://photos/?endpoint=cn-beijing.oss.aliyuncs.com", "https://photos.cn-beijing.oss.aliyuncs.com", "cn-beijing"},
		{"oss://photos/?endpoint=ep-1.oss.cn-beijing.privatelink.aliyuncs.com", "https://ep-1.oss.cn-beijing.privatelink.aliyuncs.com/photos", "cn-beijing"},
		{"oss://photos/?region=us-west-1", "https://photos.oss-us-west-1.aliyuncs.com", "us-west-1"},
		{"oss://photos/?region=oss-us-west-1", "https://photos.oss-us-west-1.aliyuncs.com", "us-west-1"},
		{"oss://photos/?endpoint=oss-accelerate.aliyuncs.com&region=cn-hangzhou", "https://photos.oss-accelerate.aliyuncs.com", "cn-hangzhou"},
		{"oss://photos/?endpoint=files.example.com&bound_domain=true&region=cn-hangzhou", "https://files.example.com", "cn-hangzhou"},
		{"oss://photos/?endpoint=oss.example.com&signature=v1", "https://photos.oss.example.com", ""},
		{"oss://photos/?endpoint=http://127.0.0.1:8080&region=x", "http://127.0.0.1:8080/photos", "x"},
		{"oss://photos/?endpoint=http://[::1]:8080&signature=v1", "http://[::1]:8080/photos", ""},
		{"oss://photos/?endpoint=oss.example.com&signature=v1&path_style=true", "https://oss.example.com/photos", ""},
	} {
		l, err := store.Parse(c.url)
		if err != nil {
			t.Fatal(err)
		}
		o, err := parseOptions(l)
		if err != nil {
			t.Errorf("parseOptions(%s) error = %v, want nil", c.url, err)
			continue
		}
		if base := wire.BucketURL(o.endpoint, l.Bucket, o.pathStyle, o.bound); base.String() != c.base || o.region != c.region {
			t.Errorf("%s: %s in %q, want %s in %q", c.url, base.String(), o.region, c.base, c.region)
		}
	}
}

func TestImpossibleLocations(t *testing.T) {
	providertest.RejectsLocations(t, Validate, map[string]string{
		"oss:///x?region=cn-hangzhou":                                        "bucket name is missing",
		"oss://Photos/?region=cn-hangzhou":                                   "lowercase",
		"oss://a_b/?region=cn-hangzhou":                                      "lowercase",
		"oss://photos/":                                                      "region or endpoint is required",
		"oss://photos/?endpoint=oss-accelerate.aliyuncs.com":                 "cannot determine the region",
		"oss://photos/?endpoint=files.example.com":                           "cannot determine the region",
		"oss://photos/?endpoint=photos.oss-cn-hangzhou.aliyuncs.com":         "includes the bucket name; use endpoint=oss-cn-hangzhou.aliyuncs.com",
		"oss://photos/?endpoint=other.oss-cn-hangzhou.aliyuncs.com":          `includes the bucket name "other"`,
		"oss://photos/?endpoint=https://oss-cn-hangzhou.aliyuncs.com/x/":     "without a path",
		"oss://photos/?endpoint=ftp://oss-cn-hangzhou.aliyuncs.com":          "expected http",
		"oss://photos/?endpoint=https://u:p@oss-cn-hangzhou.aliyuncs.com":    "do not put credentials in the URL",
		"oss://photos/?region=cn+hangzhou":                                   "invalid region",
		"oss://photos/?region=cn-hangzhou&signature=v2":                      "expected v1 or v4",
		"oss://photos/?region=cn-hangzhou&links=keep":                        "expected skip or follow",
		"oss://photos/?region=cn-hangzhou&path_style=maybe":                  "expected true or false",
		"oss://photos/?region=cn-hangzhou&path_style=true&bound_domain=true": "cannot be used together",
		"oss://photos/?region=cn-hangzhou&list_order=utf16":                  "expected bytes or none",
		"oss://photos/?region=cn-hangzhou&link=skip":                         `did you mean "links"`,
		"oss://photos//x?region=cn-hangzhou":                                 "cannot start with",
	})
}

// clearEnvironment empties all variables that are looked at, so that tests see none of the machine's.
func clearEnvironment(t *testing.T) {
	t.Helper()
	for _, name := range []string{
		"OSS_ACCESS_KEY_ID", "OSS_ACCESS_KEY_SECRET", "OSS_SESSION_TOKEN", "ALIBABA_CLOUD_ACCESS_KEY_ID", "ALIBABA_CLOUD_ACCESS_KEY_SECRET",
		"ALIBABA_CLOUD_SECURITY_TOKEN", "OSS_CREDENTIAL_PROCESS", "ALIBABA_CLOUD_ECS_METADATA", "ALIBABA_CLOUD_ECS_METADATA_DISABLED",
		"ALIBABA_CLOUD_ROLE_ARN", variableProfile, variableURI, "ALIBABA_CLOUD_CONFIG_FILE", "ALIBABA_CLOUD_CREDENTIALS_FILE",
		"ALIBABA_CLOUD_CLI_PROFILE_DISABLED", "ALIBABA_CLOUD_STS_ENDPOINT", "ALIBABA_CLOUD_STS_REGION", "ALIBABA_CLOUD_VPC_ENDPOINT_ENABLED",
	} {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", t.TempDir())
}

func TestCredentialsOfTheEnvironment(t *testing.T) {
	clearEnvironment(t)
	_, at := newPlace(t)
	finder := keyFinder()
	finder.Service.Here = nil // the tests may run at the vendor's
	cfg := at.config("", store.RoleSource)
	cfg.Credentials = store.Credentials{}
	if _, err := openBy(cfg, finder); store.ClassOf(err) != store.Auth {
		t.Errorf("without any: %v", err)
	}
	t.Setenv("ALIBABA_CLOUD_ACCESS_KEY_ID", at.account.AccessKey)
	t.Setenv("ALIBABA_CLOUD_ACCESS_KEY_SECRET", at.account.SecretKey+"\n") // as secrets in files often end
	if _, err := openWith(t, cfg).Check(t.Context()); err != nil {
		t.Error(err)
	}
}
