//go:build integration && linux

package gate

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

var brigadePath string

func TestMain(m *testing.M) {
	binary.Main(func(program, _ string) (int, error) {
		brigadePath = program
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

// killCommand kills the command together with the program that it is running.
func killCommand(r *trial) {
	r.command.Kill()
	r.commandKilled = true
	r.clients.fast.Store(false)
}

func playAll(t *testing.T, scenarios map[string]scenario) {
	for name, s := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newTrial(t, s).verify()
		})
	}
}

// TestSwitches plays two of the thirty switches. TestSwitchesWithFaults plays the others.
func TestSwitches(t *testing.T) {
	playAll(t, map[string]scenario{
		"behind nginx":                 {nginx: true},
		"command killed before switch": {versions: true, faults: faults{"before switch": killCommand}},
	})
}
