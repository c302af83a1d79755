//go:build integration

package gate

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// absent is the value of a key that has no object.
const absent = ""

// operation is a client's read or write of one key.
type operation struct {
	verb       string // get, put, upload, delete, erase or tag
	key        string
	value      string        // the SHA-256 of the content that was read or written, or absent
	start, end time.Duration // since the clients started
	server     string        // the upstream that the gate chose
	failure    string        // "" if the operation succeeded
	goingBack  bool          // it ended after the way back had begun
}

func (o operation) String() string {
	return fmt.Sprintf("\n\t%.3fs to %.3fs: %s %s %.6q at %s %s",
		o.start.Seconds(), o.end.Seconds(), o.verb, o.key, o.value, o.server, o.failure)
}

func (o operation) isWrite() bool { return o.verb != "get" }

func (o operation) isAcknowledgedWrite() bool { return o.isWrite() && o.failure == "" }

// history holds operations. The writes of one key do not overlap, and are in order.
type history []operation

func (h history) byKey() map[string]history {
	keys := map[string]history{}
	for _, o := range h {
		keys[o.key] = append(keys[o.key], o)
	}
	return keys
}

// violations describes the stale reads, the lost writes and the writes to the wrong server.
func (h history) violations() (found []string) {
	for key, operations := range h.byKey() {
		if !operations.isLinearizable() {
			found = append(found, fmt.Sprintf("%s has a stale read or a lost write: %v", key, operations))
		}
	}
	forward := slices.DeleteFunc(slices.Clone(h), func(o operation) bool { return o.goingBack })
	back := slices.DeleteFunc(slices.Clone(h), func(o operation) bool { return !o.goingBack })
	return slices.Concat(found, forward.lateResponses("old", "new"), back.lateResponses("new", "old"))
}

// lateResponses describes the operations that the server from handled after the server to had responded.
func (h history) lateResponses(from, to string) (found []string) {
	switched := time.Duration(math.MaxInt64)
	for _, o := range h {
		if o.server == to {
			switched = min(switched, o.end)
		}
	}
	for _, o := range h {
		if o.server == from && o.start > switched {
			found = append(found, fmt.Sprintf("the %s server responded at %v, and the %s one later: %v", to, switched, from, o))
		}
	}
	return found
}

// isLinearizable reports whether one server could have given the responses for one key. A failed
// write may take effect at any later time, or never.
func (h history) isLinearizable() bool {
	var operations []porcupine.Operation
	for _, o := range h {
		switch {
		case o.failure == "":
			operations = append(operations, porcupine.Operation{Input: o, Call: int64(o.start), Return: int64(o.end)})
		case o.isWrite():
			operations = append(operations, porcupine.Operation{Input: o, Call: int64(o.start), Return: math.MaxInt64})
		}
	}
	return porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return absent },
		Step: func(state, input, _ any) (bool, any) {
			o := input.(operation)
			return o.isWrite() || state == o.value, o.value
		},
	}, operations)
}

// explains reports whether the versions of one key, oldest first, are exactly its acknowledged
// writes and some of its failed ones.
func (h history) explains(versions []string) bool {
	if len(h) == 0 {
		return len(versions) == 0
	}
	isNext := h[0].isWrite() && slices.Index(versions, h[0].value) == 0
	if isNext && h[1:].explains(versions[1:]) {
		return true
	}
	return !h[0].isAcknowledgedWrite() && h[1:].explains(versions)
}

func TestHistoryViolations(t *testing.T) {
	at := func(start time.Duration, verb, value string) operation {
		return operation{verb: verb, value: value, start: start, end: start + 5}
	}
	first, second := at(0, "put", "a"), at(10, "put", "b")
	failed := operation{verb: "put", value: "b", start: 10, end: 15, failure: "EOF"}
	for _, c := range []struct {
		name    string
		history history
		want    int
	}{
		{"current read", history{first, second, at(20, "get", "b")}, 0},
		{"read during a write", history{first, second, at(12, "get", "a")}, 0},
		{"failed write without effect", history{first, failed, at(20, "get", "a")}, 0},
		{"failed write with effect", history{first, failed, at(20, "get", "b")}, 0},
		{"failed write undone", history{first, failed, at(20, "get", "b"), at(30, "get", "a")}, 1},
		{"stale read, repaired later", history{first, second, at(20, "get", "a"), at(30, "get", "b")}, 1},
		{"lost write", history{first, at(10, "get", absent)}, 1},
		{"lost deletion", history{first, at(10, "delete", absent), at(20, "get", "a")}, 1},
		{"both servers", history{{verb: "put", end: 1, server: "new"}, {verb: "put", start: 2, end: 3, server: "old"}}, 1},
	} {
		if got := c.history.violations(); len(got) != c.want {
			t.Errorf("%s: violations() = %q, want %d", c.name, got, c.want)
		}
	}
}

func TestHistoryExplainsVersions(t *testing.T) {
	h := history{{verb: "put", value: "a"}, {verb: "get", value: "a"}, {verb: "put", value: "b", failure: "EOF"}, {verb: "delete"}}
	for _, c := range []struct {
		versions []string
		want     bool
	}{
		{[]string{"a", "b", absent}, true},
		{[]string{"a", absent}, true},
		{[]string{"b", absent}, false},
		{[]string{"a", "b"}, false},
		{[]string{absent, "a"}, false},
		{[]string{"a", "a", absent}, false},
	} {
		if got := h.explains(c.versions); got != c.want {
			t.Errorf("explains(%q) = %t, want %t", c.versions, got, c.want)
		}
	}
}
