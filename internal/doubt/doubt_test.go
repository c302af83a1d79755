package doubt

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func jobWith(codes ...fsm.Doubt) *client.Job {
	j := &client.Job{State: fsm.Succeeded, Verdict: &client.Verdict{}}
	for _, code := range codes {
		j.Verdict.Reasons = append(j.Verdict.Reasons, client.Doubt{Code: code, Text: string(code)})
	}
	return j
}

func TestEveryCodeOfTheStateHasOneRow(t *testing.T) {
	constant := regexp.MustCompile(`\bDoubt\w+ +Doubt = "(\w+)"`)
	for _, file := range []string{"verdict.go", "verdict_notes.go"} {
		text, err := os.ReadFile("../../fsm/" + file)
		matches := constant.FindAllSubmatch(text, -1)
		if err != nil || matches == nil {
			t.Fatalf("found no doubts in %s: %v", file, err)
		}
		for _, m := range matches {
			rows := slices.DeleteFunc(Kinds(), func(k Kind) bool { return k.Code != fsm.Doubt(m[1]) })
			if len(rows) != 1 {
				t.Errorf("%s has %d rows, want 1", m[1], len(rows))
			}
		}
	}
}

func TestUnknownCodeBlocks(t *testing.T) {
	const code = "from_a_later_release"
	j := jobWith(code)
	if got := ExitCode(j); got != exitcode.Fatal {
		t.Errorf("ExitCode() = %d, want %d", got, exitcode.Fatal)
	}
	for name, blocks := range map[string]bool{
		"Lasting": Lasting(j) != nil, "Unshown": Unshown(j) != nil, "Caveat": Caveat(j.Verdict) != nil,
		"Verdict.Caveat": j.Verdict.Caveat() == code,
	} {
		if !blocks {
			t.Errorf("%s() ignores an unknown code, want it reported", name)
		}
	}
}

func TestClientCaveatAgreesWithTheTable(t *testing.T) {
	for _, k := range Kinds() {
		isReason := k.Effect != Note && k.Subject != Source
		if got := jobWith(k.Code).Verdict.Caveat() != ""; isReason && got != k.IsCaveat() {
			t.Errorf("Verdict.Caveat() reports %s: %t, want %t", k.Code, got, k.IsCaveat())
		}
	}
}

func TestOnlyNotesAndOptionsExitWithZero(t *testing.T) {
	for _, k := range Kinds() {
		if k.Effect == Blocks && (k.Exit == exitcode.OK || k.WatchExit == exitcode.OK) {
			t.Errorf("%s blocks, but has the exit codes %d and %d", k.Code, k.Exit, k.WatchExit)
		}
	}
}

func TestStopsCutover(t *testing.T) {
	for code, want := range map[fsm.Doubt]bool{
		fsm.DoubtConflicts: true, fsm.DoubtKeptByOption: true, fsm.DoubtNothingSelected: true, fsm.DoubtRetryMissed: true,
		"from_a_later_release": true,
		fsm.DoubtUnchecked:     false, fsm.DoubtOutdated: false, fsm.DoubtStuck: false, fsm.DoubtGap: false,
	} {
		if got := Of(code).StopsCutover(); got != want {
			t.Errorf("StopsCutover() of %s = %t, want %t", code, got, want)
		}
	}
}
