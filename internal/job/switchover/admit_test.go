package switchover

import (
	"context"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestAdmit(t *testing.T) {
	call := func(s *scene) int {
		var err error
		s.run(t, func(ctx context.Context, sw *Switch) { err = sw.Admit(ctx) })
		return exitcode.Of(err)
	}
	checkRule(t, nil, call, []ruleCase[int]{
		{"a whole server", nil, exitcode.OK},
		{"refused", func(s *scene) { s.findings.Refusal = "a directory" }, exitcode.Usage},
		{"through the gate", func(s *scene) { s.findings.Gated = "source" }, exitcode.Usage},
		{"partial", func(s *scene) { s.findings.Partial = "a filter" }, exitcode.Usage},
		{"partial on purpose", func(s *scene) { s.findings.Partial, s.partial = "a filter", true }, exitcode.OK},
		{"a broken gate", func(s *scene) { s.errs["check"] = errInjected }, exitcode.Fatal},
	})
}

func TestAddressesAreLimited(t *testing.T) {
	for output, want := range map[string]int{
		"http://host":      0,
		"address http://%": 0,
		"address http://" + strings.Repeat("h", maxAddress): 0,
		strings.Repeat("address http://host\n", 20):         fsm.MaxGateServers,
	} {
		if got := addressesIn(output); len(got) != want {
			t.Errorf("addressesIn(%q) = %q, want %d addresses", output, got, want)
		}
	}
}
