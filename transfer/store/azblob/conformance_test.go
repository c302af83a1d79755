package azblob

import (
	"fmt"
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// server is Azurite for all tests of this package.
var server servers.SharedAzurite

func TestMain(m *testing.M) {
	code := m.Run()
	if err := server.Stop(); err != nil {
		fmt.Fprintln(os.Stderr, "stop azurite:", err)
		code = 1
	}
	os.Exit(code)
}

// nothing is an environment without variables.
func nothing(string) string { return "" }

func openWith(t testing.TB, cfg store.Config) *Store {
	t.Helper()
	return storetest.Open(t, func(cfg store.Config) (*Store, error) { return open(cfg, nothing) }, cfg)
}
