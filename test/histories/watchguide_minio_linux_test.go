//go:build minio

package histories_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestGuideWatchesMinIO(t *testing.T) {
	watchServer(t, servers.StartMinIO(t), "in sync").interrupt(0)
}
