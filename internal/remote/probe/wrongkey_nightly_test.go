//go:build integration && nightly

package probe

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestWrongKeysAtGarageAreNotAMissingPermission(t *testing.T) {
	cfg := s3Config(servers.StartGarage(t), "")
	cfg.Credentials.SecretKey = "mistyped"
	expectCodes(t, cfg, "wrong_secret")
	cfg.Credentials.AccessKey = "GK000000000000000000000000"
	expectCodes(t, cfg, "wrong_keys")
}
