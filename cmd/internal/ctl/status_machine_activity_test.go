package ctl

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/output"
)

func fitsMachineWidth(t *testing.T, shown string) {
	t.Helper()
	for line := range strings.SplitSeq(shown, "\n") {
		if w := text.StringWidthWithoutEscSequences(line); w > machineWidth {
			t.Errorf("line has %d columns, want at most %d: %s", w, machineWidth, line)
		}
	}
}

func TestNodesShowFiguresAndProblems(t *testing.T) {
	at := time.Now().Add(-5 * time.Minute)
	stores := []client.UnreachableStore{{Jobs: []string{"videos"}, Side: "source", Reason: "not mounted", LeftOut: true}}
	m := &client.Machines{Nodes: []client.Machine{
		{
			Name: "n1", Address: "10.0.0.1:7461", State: client.Alive, Role: "leader", Busy: 2, Slots: 8, BytesPerSecond: 5e6, Version: "0.8.0",
			Usage: &client.MachineUsage{CPUPercent: 12.4, MemoryBytes: 50e6, DiskFreeBytes: 30e9, DiskTotalBytes: 90e9},
			Activity: &client.MachineActivity{
				Jobs: []string{"a", "b", "c", "d"}, Unreachable: stores,
				Warnings: []client.MachineWarning{{At: at, Count: 3, Message: "slow", Job: "a", Details: "error=busy"}},
			},
		},
		{Name: "n2", Address: "10.0.0.2:7461", State: client.Alive, Role: "voter", Slots: 8, Version: "0.7.0", Activity: &client.MachineActivity{Unreachable: stores}},
		{Name: "n3", Address: "10.0.0.3:7461", State: client.Dead, Role: "voter", Version: "0.8.0", LastSeen: at},
	}}
	const want = `
NODE  ADDRESS        STATE  ROLE    BUSY      RATE  VERSION  CPU  MEMORY  FREE DISK  SEEN    JOBS
n1    10.0.0.1:7461  alive  leader   2/8  5.0 MB/s  0.8.0    12%   50 MB      30 GB  now     a, b, c +1
n2    10.0.0.2:7461  alive  voter    0/8     0 B/s  0.7.0      -       -          -  now     -
n3    10.0.0.3:7461  dead   voter      -         -  0.8.0      -       -          -  5m ago  -

unreachable stores:
  n1, n2: source of videos (gets no tasks): not mounted

recent warnings:
  n1, 5m ago, 3 times, job a: slow (error=busy)`
	if d := cmp.Diff(want[1:], machineTable(m, plain)+unreachableLines(m.Nodes)+warningLines(m.Nodes, false)); d != "" {
		t.Errorf("node status mismatch (-want +got):\n%s", d)
	}
	if got := unreachableLines(m.Nodes[2:]) + warningLines(m.Nodes[1:], false); got != "" {
		t.Errorf("problems of nodes that have none = %q, want nothing", got)
	}
}

func TestProblemsOfManyNodesStayShort(t *testing.T) {
	long := "\x1b[31m" + strings.Repeat("深い word ", 30)
	var nodes []client.Machine
	for i := range 1000 {
		nodes = append(nodes, client.Machine{Name: fmt.Sprint("n", i), Activity: &client.MachineActivity{
			Unreachable: []client.UnreachableStore{{Jobs: []string{"a"}, Reason: long}},
			Warnings:    []client.MachineWarning{{Message: long}},
		}})
	}
	got := unreachableLines(nodes) + warningLines(nodes, false) + allWarningLines(nodes[0])
	fitsMachineWidth(t, got)
	output.Contains(t, "problems", got, "n0, n1, n10 +997", "and 990 more")
	if strings.Count(got, "\n") > 30 || strings.Contains(got, "\x1b") {
		t.Errorf("problems = %q, want at most 30 lines without control characters", got)
	}
}

func TestNodesAtFaultHaveTheColorOfDeadOnes(t *testing.T) {
	m := &client.Machines{Nodes: []client.Machine{
		{Name: "n1", State: client.Alive},
		{Name: "n2", State: client.Stopped, Activity: &client.MachineActivity{Blocks: []string{"photos"}}},
		{Name: "n3", State: client.Suspect, BlockedPorts: "10.0.0.3:7461/tcp"},
	}}
	paint := func(word string) string { return strings.Replace(word, client.Dead, "<dead>", 1) }
	output.Contains(t, "status", machineTable(m, paint)+faultLines(m.Nodes),
		" alive ", "<stopped>", "<suspect>", "n2 blocks 1 job: photos", "n3 cannot be reached at 10.0.0.3:7461/tcp")
}
