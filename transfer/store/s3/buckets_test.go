package s3

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestBucketsAreListedInPages(t *testing.T) {
	server := servers.StartVersityGW(t)
	want := []string{server.NewBucket(t), server.NewBucket(t), server.NewBucket(t), server.NewBucket(t), server.NewBucket(t)}
	slices.Sort(want)
	s, err := openService(t.Context(), configAt(server, "", "", store.RoleSource))
	if err != nil {
		t.Fatal(err)
	}
	defer s.client.CloseIdleConnections()
	got, err := s.buckets(t.Context(), 2)
	if err != nil || !slices.EqualFunc(got, want, func(b store.Bucket, name string) bool { return b.Name == name && !b.Created.IsZero() }) {
		t.Errorf("buckets() = %v, %v, want %q with creation times", got, err, want)
	}
}

// TestServiceURLs sends no requests.
func TestServiceURLs(t *testing.T) {
	for raw, want := range map[string]string{
		"s3://?region=eu-west-1":                             "https://s3.eu-west-1.amazonaws.com",
		"obs://?region=cn-north-4":                           "https://obs.cn-north-4.myhuaweicloud.com",
		"s3://?endpoint=store.invalid:9000&path_style=false": "https://store.invalid:9000",
	} {
		at, err := store.Parse(raw)
		if err != nil {
			t.Fatal(err)
		}
		s, err := openService(t.Context(), store.Config{Location: at, Credentials: store.Credentials{AccessKey: "a", SecretKey: "s"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.base.String(); got != want {
			t.Errorf("the service of %s is %s, want %s", raw, got, want)
		}
	}
}
