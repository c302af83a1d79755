//go:build integration

package permissions_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestEveryProviderNamesTheDeniedPermission(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(server.Close)
	for location, want := range map[string][4]string{
		"s3://bucket/?region=r&":               {"s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:DeleteObject"},
		"oss://bucket/?region=cn-hangzhou&":    {"oss:ListObjects", "oss:GetObject", "oss:PutObject", "oss:DeleteObject"},
		"cos://bucket-1250000000/?":            {"name/cos:GetBucket", "name/cos:HeadObject", "name/cos:PutObject", "name/cos:DeleteObject"},
		"bos://bucket/?":                       {"LIST", "READ", "WRITE", "WRITE"},
		"uss://bucket/?":                       {"read permission", "read permission", "write permission", "delete permission"},
		"gs://bucket/?anonymous=true&":         {"storage.objects.list", "storage.objects.get", "storage.objects.create", "storage.objects.delete"},
		"azblob://bucket/?account=sampleacct&": {"SAS permission l", "SAS permission r", "SAS permission w", "SAS permission d"},
	} {
		at, err := store.Parse(location + "endpoint=" + server.URL)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(at.Scheme, func(t *testing.T) {
			cfg := store.Config{Location: at, Role: store.RoleDestination, Concurrency: 1}
			if at.Scheme != "gs" {
				cfg.Credentials = store.Credentials{AccessKey: "sampleacct", SecretKey: "c2VjcmV0"}
			}
			s, err := job.Providers().Open(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			_, listErr := s.Check(t.Context())
			_, statErr := s.Stat(t.Context(), "k")
			_, putErr := s.Put(t.Context(), "k", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{})
			for i, err := range []error{listErr, statErr, putErr, s.Delete(t.Context(), "k")} {
				text := []string{"list", "stat", "put", "delete"}[i] + " needs " + want[i]
				if !store.IsDenied(err) || !strings.Contains(fmt.Sprint(err), text) {
					t.Errorf("got %v, want a denial that says %q", err, text)
				}
			}
		})
	}
}
