package s3

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// RustFS serves the export (rustfs/src/admin/handlers/user.rs in https://github.com/rustfs/rustfs). That it
// names itself in the header Server is our belief; package users also recognizes it without.
func TestExportOfRustFSIsUnsupportedOnlyAtADestination(t *testing.T) {
	for _, c := range []struct {
		software    string
		role        store.Role
		unsupported bool
	}{
		{"RustFS", store.RoleDestination, true}, {"RustFS", store.RoleSource, false}, {"MinIO", store.RoleDestination, false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Server", c.software)
			_, _ = w.Write([]byte("archive"))
		}))
		defer server.Close()
		at, err := store.Parse("s3://bucket/?region=r&endpoint=" + server.URL)
		if err != nil {
			t.Fatal(err)
		}
		s, err := open(t.Context(), store.Config{
			Location: at, Role: c.role, Concurrency: 1, Credentials: store.Credentials{AccessKey: "key", SecretKey: "secret"},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		_, err = s.CallAdmin(t.Context(), store.AdminRequest{Path: "export-iam"})
		if errors.Is(err, errors.ErrUnsupported) != c.unsupported {
			t.Errorf("CallAdmin(export-iam) at %s as the %s = %v, want unsupported = %t", c.software, c.role, err, c.unsupported)
		}
	}
}
