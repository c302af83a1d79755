//go:build integration && nightly

package buckets_test

import "testing"

func TestMinIOSequences(t *testing.T) {
	t.Run("to MinIO", func(t *testing.T) { playSeeds(t, minIO, minIO) })
	t.Run("to versitygw", func(t *testing.T) { playSeeds(t, minIO, versityGW) })
	t.Run("from versitygw", func(t *testing.T) { playSeeds(t, versityGW, minIO) })
	t.Run("with watch", func(t *testing.T) { watchSeeds(t, minIO, minIO) })
}
