//go:build integration

package s3

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestFollowsRegionOfRealServer also shows that the repeated requests have valid signatures.
func TestFollowsRegionOfRealServer(t *testing.T) {
	t.Parallel()
	server := servers.StartVersityGW(t)
	configFor := func(bucket string) store.Config {
		cfg := configAt(server, bucket, "", store.RoleDestination)
		cfg.Location.Options.Set("region", "eu-west-9")
		return cfg
	}
	try := func(name, bucket string, call func(context.Context, *Store) error) {
		s, err := open(t.Context(), configFor(bucket))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if err := call(t.Context(), s); err != nil || s.currentRegion() != server.Region {
			t.Errorf("%s: error = %v in region %s, want nil in %s", name, err, s.currentRegion(), server.Region)
		}
	}
	try("CreateBucket", "followed", func(ctx context.Context, s *Store) error { return s.CreateBucket(ctx, store.BucketOptions{}) })
	for name, call := range firstCalls {
		try(name, "followed", call)
	}
	if got, err := listBuckets(t.Context(), configFor("")); err != nil || len(got) != 1 {
		t.Errorf("listBuckets() = %v, %v; want one bucket", got, err)
	}
}
