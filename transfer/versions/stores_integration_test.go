//go:build integration

package versions_test

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

func openS3(t *testing.T, s *servers.S3Server, path string) store.VersionDestination {
	return openStore(t, s3.Provider(), fmt.Sprintf("s3://%s?endpoint=%s&region=%s", path, s.URL, s.Region), s.AccessKey, s.SecretKey)
}

func s3Bucket(t *testing.T, s *servers.S3Server) bucket {
	name := s.NewBucket(t)
	return bucket{openS3(t, s, name+"/p/"), func(kind account.Kind) {
		must(t, account.New(s).SetVersioning(t.Context(), name, kind))
	}}
}

func TestVersityGW(t *testing.T) { testS3(t, servers.StartVersityGW(t)) }
