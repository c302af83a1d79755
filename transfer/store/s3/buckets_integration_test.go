//go:build integration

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
