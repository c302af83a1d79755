//go:build integration && linux

package main

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/tools/bench/results"
)

func TestNightlyRowsCheckTheirRuns(t *testing.T) {
	b := testBench(t, "^tree-size$")
	b.contenders = []program{idle(results.Rclone)}
	if err := b.measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if p := b.workloads[0].Program(results.Rclone); len(p.Runs) != 0 || !strings.Contains(p.Failure, "want 2048000 bytes") {
		t.Errorf("the result of a program that prints nothing is %+v, want a failed check", p)
	}
}

func TestNASRowsCheckTheirRuns(t *testing.T) {
	slowfs.Require(t)
	b := testBench(t, "^nas-copy$")
	b.contenders = []program{idle(results.Rclone)}
	if err := b.measure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if p := b.workloads[0].Program(results.Rclone); len(p.Runs) != 0 || !strings.Contains(p.Failure, "want a copy") {
		t.Errorf("the result of a program that copies nothing is %+v, want a failed check", p)
	}
}
