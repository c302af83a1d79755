//go:build integration

package bos

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAccess(t *testing.T) {
	server, at := newPlace(t)
	s, c := openWith(t, at.config("", store.RoleSource)), vendorOf(t, at)
	for acl, want := range map[string]struct {
		access store.Access
		lost   int
	}{
		"":            {store.AccessUnknown, 0},
		"private":     {store.AccessPrivate, 0},
		"public-read": {store.AccessPublicRead, 0},
		`{"accessControlList":[{"grantee":[{"id":"*"}],"permission":["READ","WRITE"]},{"grantee":[{"id":"o"}],"permission":["FULL_CONTROL"]},{"grantee":[{"id":"*"}],"permission":["READ"]}]}`: {store.AccessPublicWrite, 0},
		`{"accessControlList":[{"grantee":[{"id":"o"}],"permission":["FULL_CONTROL"]},{"grantee":[{"id":"f"},{"id":"g"}],"permission":["READ"]}]}`:                                             {store.AccessPrivate, 2},
	} {
		put(t, s, "k", "x", store.Metadata{})
		var err error
		switch {
		case strings.HasPrefix(acl, "{"):
			err = c.PutObjectAclFromString(at.bucket, "k", acl)
		case acl != "":
			err = c.PutObjectAclFromCanned(at.bucket, "k", acl)
		}
		if err != nil {
			t.Fatal(err)
		}
		m := store.Metadata{Access: "stale"}
		lost, err := s.Detail(t.Context(), "k", store.Details{Access: true}, &m)
		if err != nil || m.Access != want.access || len(lost) != want.lost {
			t.Errorf("%s: Detail(): access = %q, lost %v, error = %v; want %q, %d losses and nil", acl, m.Access, lost, err, want.access, want.lost)
		}
	}
	var m store.Metadata
	if _, err := s.Detail(t.Context(), "missing", store.Details{Tags: true, Access: true}, &m); store.ClassOf(err) != store.NotFound {
		t.Errorf("of a missing object: %v", err)
	}
	// Some servers say that what was not set is missing.
	server.OnRequest(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(document("NoSuchTagging", "The tag set does not exist")))
		return true
	})
	if lost, err := s.Detail(t.Context(), "k", store.Details{Tags: true, Access: true}, &m); err != nil || len(lost) > 0 || !cmp.Equal(m, store.Metadata{}) {
		t.Errorf("of nothing set: %+v, %v, %v", m, lost, err)
	}
}
