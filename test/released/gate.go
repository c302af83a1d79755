package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// GateState decides how a Gate responds to the step switch. Its value is a line of shell.
type GateState string

// The states of a gate.
const (
	// GateBroken fails without revealing where it points, so the decision to switch stays stored.
	GateBroken GateState = "exit 1"
	// GateSwitched points at the new server.
	GateSwitched GateState = "exit 0"
	// GateLapsed points at the old server, and switches only after another hold.
	GateLapsed GateState = `grep -qx hold "$0.log" || exit 3`
)

const gateScript = `#!/bin/sh
echo "$1" >>"$0.log"
case $1 in
check) echo address http://gate.example.test ;;
switch) %s ;;
esac
`

// Gate is a program for --switch-with that logs its steps. It controls no load balancer.
type Gate struct{ path string }

// NewGate writes the program to a new directory in parent.
func NewGate(parent string, state GateState) (*Gate, error) {
	dir, err := os.MkdirTemp(parent, "gate-")
	if err != nil {
		return nil, err
	}
	g := &Gate{filepath.Join(dir, "gate")}
	return g, os.WriteFile(g.path, fmt.Appendf(nil, gateScript, state), 0o700) //nolint:gosec // It is a program.
}

// Flags returns the flags that switch one bucket through the gate. The deadline is the longest possible.
func (g *Gate) Flags() []string {
	return []string{"--switch-with", g.path, "--switch-partial", "--switch-deadline", "5m", "--yes"}
}

// Steps returns the steps that have begun so far, in order.
func (g *Gate) Steps() []string {
	text, _ := os.ReadFile(g.path + ".log") // The first step creates the file.
	return strings.Fields(string(text))
}

// GatedMigration returns the arguments of the local command that migrates between the GatedURLs of a
// job, without Gate.Flags.
func GatedMigration(job, stateDir string) []string {
	from, to := GatedURLs(job)
	return []string{"migrate", from, to, "--id", job, "--watch", "--yes", "--state-dir", stateDir}
}
