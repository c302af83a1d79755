//go:build integration

// Package matrix_test moves objects with odd keys, odd sizes and full metadata between every two kinds of stores, by the real
// binary, and holds what arrives against what was there: content, keys and metadata are equal, or the loss is in the records.
package matrix_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/servers"
)

// suite is what the tests share. It is set once, before any of them runs.
type suite struct {
	binary  string
	gateway servers.Shared
}

var shared suite

func TestMain(m *testing.M) {
	busy.RaiseParallel()
	binary.Main(func(path, _ string) (code int, err error) {
		shared.binary = path
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), shared.gateway.Stop()
	})
}
