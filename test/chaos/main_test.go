// Package chaos_test runs clusters of the real program, a network namespace for each node, through a schedule of faults that follows from a
// seed. Meanwhile jobs are added, changed, paused and begun again, and their sources change. In the end everything is healed, and package
// oracle judges every pass.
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
