//go:build integration

package s3

import (
	"errors"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCallAdmin(t *testing.T) {
	server := servers.StartMinIO(t)
	bucket := server.NewBucket(t)
	s := openAt(t, server, bucket, "a/", store.RoleSource)
	quota := store.AdminRequest{Path: "get-bucket-quota", Query: url.Values{"bucket": {bucket}}}
	if body, err := s.CallAdmin(t.Context(), quota); err != nil || !strings.Contains(string(body), `"quota"`) {
		t.Errorf("CallAdmin(%s) = %q, %v, want a quota", quota.Path, body, err)
	}
	if _, err := s.CallAdmin(t.Context(), store.AdminRequest{Path: "no-such-call"}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("CallAdmin(no-such-call) error = %v, want ErrUnsupported", err)
	}
	quota.As = store.Credentials{AccessKey: "nobody", SecretKey: "no secret"}
	if _, err := s.CallAdmin(t.Context(), quota); store.CodeOf(err) != "InvalidAccessKeyId" {
		t.Errorf("CallAdmin() with an unknown key: error = %v, want InvalidAccessKeyId", err)
	}

	other := servers.StartVersityGW(t)
	s = openAt(t, other, other.NewBucket(t), "", store.RoleSource)
	if _, err := s.CallAdmin(t.Context(), store.AdminRequest{Path: "export-iam"}); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("CallAdmin() at versitygw: error = %v, want ErrUnsupported", err)
	}
}
