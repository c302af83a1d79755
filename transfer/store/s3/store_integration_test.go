//go:build integration

package s3

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestPreflightNamesWhatIsWrong(t *testing.T) {
	server := servers.StartVersityGW(t)
	bucket := server.NewBucket(t)
	for name, c := range map[string]struct {
		change func(*store.Config)
		want   store.Class
		hint   string
	}{
		"right":        {func(*store.Config) {}, "", ""},
		"wrong key":    {func(c *store.Config) { c.Credentials.AccessKey = "nobody" }, store.Auth, "access key"},
		"wrong secret": {func(c *store.Config) { c.Credentials.SecretKey = fakeSecret }, store.Auth, "secret key"},
		"wrong bucket": {func(c *store.Config) { c.Location.Bucket = "no-such-bucket" }, store.Misconfigured, "bucket"},
		"wrong region": {func(c *store.Config) { c.Location.Options.Set("region", "eu-west-1") }, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := configAt(server, bucket, "", store.RoleSource)
			c.change(&cfg)
			s, err := open(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = s.Close() }()
			clock, err := s.Check(t.Context())
			if got := store.ClassOf(err); got != c.want {
				t.Fatalf("class %q, want %q: %v", got, c.want, err)
			}
			if err == nil {
				if clock.IsZero() {
					t.Error("no clock")
				}
				return
			}
			var e *store.Error
			if !errors.As(err, &e) || !strings.Contains(e.Hint, c.hint) {
				t.Errorf("hint of %v, want %q", err, c.hint)
			}
			if text := err.Error(); strings.Contains(text, fakeSecret) || strings.Contains(text, server.SecretKey) {
				t.Error("the error shows a secret")
			}
		})
	}
}

func TestSingle(t *testing.T) {
	server := servers.StartVersityGW(t)
	bucket := server.NewBucket(t)
	all := openAt(t, server, bucket, "", store.RoleDestination)
	for _, key := range []string{"dir/object", "top", "photos/a"} {
		if _, err := all.Put(t.Context(), key, store.Body{Bytes: []byte(key), Size: int64(len(key))}, store.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	for path, want := range map[string]string{"dir/object": "object", "top": "top", "photos": "", "photos/": "", "": "", "missing/x": ""} {
		s := openAt(t, server, bucket, path, store.RoleSource)
		key, ok, err := s.Single(t.Context())
		if err != nil || ok != (want != "") || key != want {
			t.Errorf("%q: %q, %v, %v; want %q", path, key, ok, err, want)
		}
		if !ok {
			continue
		}
		r, _, err := s.Open(t.Context(), key, store.OpenOptions{Length: -1})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != path {
			t.Errorf("%q: content = %q, %v, want the path itself", path, got, err)
		}
		_ = r.Close()
	}
	s := openAt(t, server, bucket, "photos", store.RoleSource)
	if keys, err := listAll(t.Context(), s.List(store.ListOptions{})); err != nil || len(keys) != 1 || keys[0] != "a" {
		t.Errorf("folder without a slash: %q, %v", keys, err)
	}
}

// TestSDKAndOwnRequestsAgree holds a request signed here against the server that also takes the SDK's.
func TestOwnRequestsAreAcceptedWithOddKeys(t *testing.T) {
	server := servers.StartVersityGW(t)
	s := openAt(t, server, server.NewBucket(t), "pre fix/", store.RoleDestination)
	content := bytes.Repeat([]byte("x"), 10)
	for c := 1; c < 256; c++ { // every byte that a key can have, in its own signature
		key := "k" + string([]byte{byte(c)}) + "z"
		_, err := s.Put(t.Context(), key, store.Body{Bytes: content, Size: 10}, store.PutOptions{})
		if class := store.ClassOf(err); class == store.Auth {
			t.Errorf("key %q: error = %v, want any class but auth", key, err)
		}
	}
	if aws.ToString(s.api.Options().BaseEndpoint) != server.URL {
		t.Error("the SDK talks to another server")
	}
}
