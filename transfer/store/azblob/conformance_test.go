package azblob

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// nothing is an environment without variables.
func nothing(string) string { return "" }

func openWith(t testing.TB, cfg store.Config) *Store {
	t.Helper()
	return storetest.Open(t, func(cfg store.Config) (*Store, error) { return open(cfg, nothing) }, cfg)
}
