package doubt

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestContestedNamesTheOtherJobAndItsRemedy(t *testing.T) {
	for cause, want := range map[fsm.Contest]string{
		fsm.ContestUnfinished: "when job other has succeeded",
		fsm.ContestWatching:   "add it again with a schedule",
		fsm.ContestLacksKeys:  "remove job other and add it again",
		fsm.ContestExpired:    "release the destination 3f9a",
	} {
		j := &fsm.Job{Counts: fsm.Counts{Contested: 1}}
		j.Contender = &fsm.Contender{Job: "other", Cause: cause, Destination: "3f9a"}
		text, remedy := contested(Facts{Job: j})
		if !strings.Contains(text.Text, "job other") || !strings.Contains(remedy.Text, want) {
			t.Errorf("%s: contested() = %q, %q; want the other job's ID, and %q", cause, text, remedy, want)
		}
	}
}
