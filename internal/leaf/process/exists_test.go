package process

import (
	"os"
	"os/exec"
	"testing"
)

func TestExists(t *testing.T) {
	if !Exists(os.Getpid()) {
		t.Error("this process does not run")
	}
	cmd := exec.Command(os.Args[0], "-test.run=^$")
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	if Exists(cmd.Process.Pid) {
		t.Error("a process that has ended runs")
	}
}
