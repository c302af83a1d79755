package ctl

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestOneReasonForAll: what all nodes are refused is told once.
func TestOneReasonForAll(t *testing.T) {
	const refused = "destination: The specified bucket does not exist (NoSuchBucket) [request %s]; check the bucket name"
	nodes := []client.Node{{ID: "a", Name: "nas-1", Reason: fmt.Sprintf(refused, "AB12")}, {ID: "b", Name: "nas-2", Reason: fmt.Sprintf(refused, "CD34")}}
	if got := idleNodes(nodes); len(got) != 1 || got[0] != "all 2 nodes  "+fmt.Sprintf(refused, "AB12") {
		t.Errorf("idleNodes() = %q, want one line that gives the reason for all 2 nodes", got)
	}
	if got := idleNodes(append(nodes, client.Node{ID: "c", Ready: true})); len(got) != 1 || !strings.HasPrefix(got[0], "nas-1, nas-2  ") {
		t.Errorf(`idleNodes() = %q, want one line starting with "nas-1, nas-2"`, got)
	}
}

// TestStatusNamesIdleNodes: the status in words names the nodes that get no tasks, and why, and no others.
func TestStatusNamesIdleNodes(t *testing.T) {
	text := jobText(&client.Job{ID: "j", State: "running", Nodes: []client.Node{
		{ID: "0123456789abcdef", Ready: true},
		{ID: "fedcba9876543210", Side: "source", Class: "config", Reason: "source: the node has ext4 mounted at /"},
	}}, false)
	var lines []string
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "idle nodes") {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	if len(lines) != 1 || !strings.Contains(lines[0], "fedcba987654  source: the node has ext4") || !strings.Contains(lines[0], "mounted at /") {
		t.Errorf("said %q in\n%s", lines, text)
	}
}

// "All nodes" would include the one that has the directory, and is down.
func TestStatusNamesTheNodesThatLackADirectory(t *testing.T) {
	const missing = "source directory does not exist: /srv/photos"
	got := idleNodes([]client.Node{{Name: "node2", Reason: missing}, {Name: "node3", Reason: missing}})
	if want := "node2, node3  " + missing; len(got) != 1 || got[0] != want {
		t.Errorf("idleNodes() = %q, want %q", got, want)
	}
}

// TestStatusOfUnfinishedPass: what is listed counts as found, though it is not settled yet.
func TestStatusOfUnfinishedPass(t *testing.T) {
	j := &client.Job{ID: "j", State: "paused", Reason: "paused by an operator", Pass: 1, ListingDone: true}
	j.Objects.Listed, j.Objects.Found, j.Objects.Copied = 31, 15, 15
	j.Bytes.Listed, j.Bytes.Found = 6_000_000, 1_500_000
	for _, want := range []string{"  paused by an operator", "31 found: 15 copied", "0 failed, 16 remaining", "6.0 MB found"} {
		if text := jobText(j, false); !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}

func TestMachinesAreSortedByName(t *testing.T) {
	text := machineTable(&client.Machines{Nodes: []client.Machine{{ID: "a", Name: "nas-2"}, {ID: "b", Name: "nas-1"}}}, func(word string) string { return word })
	if _, rest, _ := strings.Cut(text, "nas-1"); !strings.Contains(rest, "nas-2") {
		t.Errorf("nas-2 is not below nas-1:\n%s", text)
	}
}

func TestJobLineSaysStateOnce(t *testing.T) {
	if got := jobLine(&client.Job{ID: "j", State: "paused", Reason: "paused by an operator"}); !strings.HasPrefix(got, "j is paused by an operator, ") {
		t.Errorf(`jobLine() = %q, want the prefix "j is paused by an operator, "`, got)
	}
}

func TestListGivesTheCauseInsteadOfAPastTime(t *testing.T) {
	cause := &client.Cause{Code: fsm.CauseNoNodes, Text: "no node accepts work", Remedy: "start a node"}
	j := client.Job{ID: "j", State: fsm.Waiting, Pass: 1, NextPassAt: new(time.Unix(1, 0))}
	for condition, want := range map[fsm.Condition]string{fsm.ConditionOK: "waiting", fsm.ConditionOverdue: "overdue"} {
		j.Health = &client.JobHealth{Condition: condition, Cause: cause}
		if got := waitReasons([]client.Job{j}); len(got) != 1 || got[0] != "j is "+want+": "+cause.Text {
			t.Errorf("waitReasons(%s job) = %q, want one line with the cause", condition, got)
		}
		if got := jobText(&j, false); !strings.Contains(got, cause.Text) || strings.Contains(got, cause.Remedy) != j.Health.Sick() {
			t.Errorf("jobText(%s job) = %q, want the cause, and the remedy only if the job is sick", condition, got)
		}
	}
}

func TestOnlyScriptsGetTheShortNameOfWhatStaysBehind(t *testing.T) {
	j := &client.Job{ID: "j", Leftovers: []client.Leftover{{Code: "tags", What: "object tags"}}}
	for terminal, want := range map[bool]string{true: "\nstays behind\n           object tags", false: "\nbehind     object tags"} {
		if got := jobText(j, terminal); !strings.Contains(got, want) {
			t.Errorf("jobText(terminal %t) = %q, want it to contain %q", terminal, got, want)
		}
	}
}
