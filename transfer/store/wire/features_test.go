package wire

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFeatureHeaders(t *testing.T) {
	names := FeatureHeaders{VersionID: "Version", RetainUntil: "Until", LegalHold: "Hold", Redirect: "Redirect"}
	for _, tc := range []struct {
		name, value string
		want        store.Features
	}{
		{"Version", "3HL4kqtJ", store.FeatureVersions},
		{"Version", "null", 0},
		{"Until", "2999-01-01T00:00:00.000Z", store.FeatureRetention},
		{"Until", "2001-01-01T00:00:00Z", 0},
		{"Until", "Tue, 01 Jan 2999 00:00:00 GMT", store.FeatureRetention},
		{"Until", "Mon, 01 Jan 2001 00:00:00 GMT", 0},
		{"Hold", "ON", store.FeatureLegalHold},
		{"Hold", "true", store.FeatureLegalHold},
		{"Hold", "OFF", 0},
		{"Redirect", "/other.html", store.FeatureRedirect},
	} {
		if got := names.Read(http.Header{tc.name: {tc.value}}); got != tc.want {
			t.Errorf("Read(%s: %s) = %q, want %q", tc.name, tc.value, got.Names(), tc.want.Names())
		}
	}
}

// The documents have the fields that the vendors' Go SDKs decode.
func TestReadBucketFeatures(t *testing.T) {
	const locks = store.FeatureRetention | store.FeatureLegalHold
	for document, want := range map[string]store.Features{
		``:                           0,
		`<VersioningConfiguration/>`: 0,
		`<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`:                       store.FeatureVersions,
		`<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>`:                     store.FeatureVersions,
		`<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>`: locks,
		`<WormConfiguration><RetentionPeriodInDays>30</RetentionPeriodInDays></WormConfiguration>`:          store.FeatureRetention,
		`<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument></WebsiteConfiguration>`:    store.FeatureRedirect,
		`<WebsiteConfiguration/>`:                             0,
		`<ListBucketResult><Name>b</Name></ListBucketResult>`: 0,
		`{"status":"enabled"}`:                                store.FeatureVersions,
		`{"status":"notEnabled"}`:                             0,
		`{"lockStatus":"LOCKED","retentionDays":3}`:           store.FeatureRetention,
		`{"index":"index.html"}`:                              store.FeatureRedirect,
	} {
		got, hidden := ReadBucketFeatures(func(string) (*http.Response, error) {
			return &http.Response{Body: io.NopCloser(strings.NewReader(document))}, nil
		}, "versioning")
		if got != want || hidden {
			t.Errorf("ReadBucketFeatures(%s) = %q, %v; want %q, false", document, got.Names(), hidden, want.Names())
		}
	}
}
