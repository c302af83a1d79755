//go:build integration && nightly

package buckets_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMinIOSequences(t *testing.T) {
	minio := server{start: servers.StartMinIO, minio: true}
	t.Run("to MinIO", func(t *testing.T) { playSeeds(t, minio, minio) })
	t.Run("to versitygw", func(t *testing.T) { playSeeds(t, minio, versityGW) })
	t.Run("from versitygw", func(t *testing.T) { playSeeds(t, versityGW, minio) })
	t.Run("with watch", func(t *testing.T) { watchSeeds(t, minio, minio) })
}
