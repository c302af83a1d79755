//go:build integration && linux

package stories_test

import (
	"encoding/json"
	"strings"
)

// localHost runs each line as a command, as cron does.
type localHost struct{ s *story }

func (h localHost) run(name string) (result, bool) { return h.runLine(h.s.line(name)) }

func (h localHost) restart(name string) (result, bool) {
	return h.runLine(append(h.s.line(name), "--restart"))
}

func (h localHost) runLine(line []string) (result, bool) {
	r := h.s.brigade(line...)
	if r.code == 1 || r.code == 2 {
		// The job may not have started, in which case @last is an earlier run.
		return r, false
	}
	report := strings.TrimSpace(h.s.mustSucceed(h.s.brigade("ctl", "report", "@last", "--local", "--json")))
	lastLine := report[strings.LastIndexByte(report, '\n')+1:]
	var summary struct{ Totals struct{ Job *jobStatus } }
	h.s.Check(json.Unmarshal([]byte(lastLine), &summary))
	if summary.Totals.Job == nil {
		h.s.Fatalf("the report ends with %s, want the job's totals", lastLine)
	}
	return r, summary.Totals.Job.Verdict.Proven
}

func (h localHost) start(name string) func() {
	cmd := h.s.newCommand(h.s.t.Context(), h.s.program, h.s.line(name)...)
	h.s.Check(cmd.Start())
	return func() {
		cmd.Process.Kill()
		cmd.Wait()
	}
}

func (h localHost) finish(name string) result {
	return h.s.brigade(append(h.s.line(name), "--final")...)
}

func (h localHost) remote(args ...string) result {
	return h.s.brigade(append([]string{"remote"}, args...)...)
}

func (localHost) forget(string) {}

func (localHost) stop() {}
