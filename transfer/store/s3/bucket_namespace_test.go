package s3

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The header and the form of the names are those of CreateBucketInput.BucketNamespace in the AWS SDK.
func TestCreateBucketInAccountNamespace(t *testing.T) {
	for name, want := range map[string]string{
		"logs-111122223333-us-west-2-an":      "account-regional",
		"logs-111122223333-eusc-de-east-1-an": "account-regional",
		"logs-111122223333-us-west-2":         "",
		"logs-xi-an":                          "",
	} {
		s := openFake(t, "", func(_ http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("X-Amz-Bucket-Namespace"); got != want {
				t.Errorf("CreateBucket(%s) sent the namespace %q, want %q", name, got, want)
			}
		})
		s.bucket = name
		if err := s.CreateBucket(t.Context(), store.BucketOptions{}); err != nil {
			t.Errorf("CreateBucket(%s) = %v, want nil", name, err)
		}
	}
}
