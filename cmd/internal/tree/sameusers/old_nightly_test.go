//go:build integration && nightly

package sameusers_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMinIO2024(t *testing.T) { testOldRelease(t, servers.MinIO2024) }
