package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
)

// event is a line of "go test -json"; see "go doc test2json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // in seconds
}

// read processes the events of one run of go test. It keeps the output of failed tests only.
func (r *report) read(events io.Reader) error {
	pending := map[string][]event{} // by package: the output of tests that have not passed yet
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			r.print(string(line))
			continue
		}
		e.Package = strings.TrimPrefix(e.Package, module)
		switch e.Action {
		case "build-output":
			r.print(e.Output)
		case "output":
			pending[e.Package] = append(pending[e.Package], e)
		case passed, skipped, failed:
			if e.Test == "" {
				r.endPackage(e.Package, e.Action, e.Elapsed, failureOutput(pending[e.Package], e.Action))
				delete(pending, e.Package)
				continue
			}
			var res result
			pending[e.Package], res = endTest(pending[e.Package], e)
			if !strings.Contains(e.Test, "/") || e.Action == skipped {
				r.add(res)
			}
		}
	}
}

// logPosition matches the file and line at the start of a test's message.
var logPosition = regexp.MustCompile(`^\s+\S+\.go:\d+: `)

// endTest returns the output that remains to be printed after a test has ended, and its result.
func endTest(output []event, end event) ([]event, result) {
	r := result{Package: end.Package, Test: end.Test, Outcome: end.Action}
	r.Seconds = end.Elapsed - queuedTime(output, end.Test).Seconds()
	if end.Action == failed {
		moveFailLineFirst(output, end.Test)
		return output, r
	}
	// go test attributes a timeout to the last test that ended. Keep that report.
	crashed := false
	for i, e := range output {
		if e.Test != end.Test {
			continue
		}
		if position := logPosition.FindString(e.Output); position != "" && end.Action == skipped {
			r.Reason = strings.TrimSpace(e.Output[len(position):]) // The last message is that of Skip.
		}
		crashed = crashed || strings.HasPrefix(e.Output, "panic: ")
		if crashed {
			output[i].Test = ""
		}
	}
	return slices.DeleteFunc(output, func(e event) bool { return e.Test == end.Test }), r
}

// queuedTime returns how long busy.Parallel delayed the start of a test.
func queuedTime(output []event, test string) time.Duration {
	for _, e := range output {
		if _, text, ok := strings.Cut(e.Output, busy.QueuedPrefix); ok && e.Test == test {
			queued, _ := time.ParseDuration(strings.TrimSpace(text)) // Other text counts as zero.
			return queued
		}
	}
	return 0
}

// moveFailLineFirst puts a test's "--- FAIL" line before its output and that of its subtests.
func moveFailLineFirst(output []event, test string) {
	first := slices.IndexFunc(output, func(e event) bool { return e.Test == test || strings.HasPrefix(e.Test, test+"/") })
	last := slices.IndexFunc(output, func(e event) bool {
		return e.Test == test && strings.HasPrefix(strings.TrimLeft(e.Output, " "), "--- FAIL: ")
	})
	if last < 0 {
		return // The test binary crashed or timed out.
	}
	line := output[last]
	copy(output[first+1:last+1], output[first:last])
	output[first] = line
}

// failureOutput returns the text to print for a package that has ended with the given outcome.
func failureOutput(output []event, outcome string) string {
	var text strings.Builder
	for _, e := range output {
		if outcome == failed && !strings.HasPrefix(e.Output, "=== ") { // RUN, PAUSE and CONT
			text.WriteString(strings.Repeat("    ", strings.Count(e.Test, "/")) + e.Output)
		}
	}
	return text.String()
}
