package chaos_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

// program is the path of what is tested.
var program string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (code int, err error) {
		program = path
		return m.Run(), nil
	})
}
