package migration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestRemedyForContenders(t *testing.T) {
	jobs := map[string]*fsm.Job{
		"failed": {State: fsm.Failed}, "retrying": {State: fsm.Failed, RetryAt: 1}, "running": {State: fsm.Running},
		"pending": {State: fsm.Pending}, "trial": {State: fsm.Failed},
	}
	unfinished := func(ids ...string) (all []fsm.Contender) {
		for _, id := range ids {
			all = append(all, fsm.Contender{Job: id, Cause: fsm.ContestUnfinished})
		}
		return all
	}
	const forget, wait = "delete their objects too", "have succeeded"
	for name, c := range map[string]struct {
		contenders       []fsm.Contender
		ending, commands string
	}{
		"gone since the pass": {nil, "no longer has", "[]"},
		"failed":              {unfinished("failed", "failed"), forget, "[brigade ctl rm failed]"},
		"already removed":     {unfinished("trial"), forget, "[]"},
		"will be retried":     {unfinished("failed", "retrying"), wait, "[]"},
		"running":             {unfinished("running"), wait, "[]"},
		"pending":             {unfinished("pending"), wait, "[]"},
		"watching":            {[]fsm.Contender{{Job: "w", Cause: fsm.ContestWatching}}, forget, "[brigade ctl rm w]"},
		"expired": {
			[]fsm.Contender{{Job: "old", Cause: fsm.ContestExpired, Destination: "d1"}},
			forget, "[brigade ctl destinations release d1 --yes]",
		},
	} {
		a := &advisor{forgotten: []string{"trial"}}
		a.addContenders(c.contenders, func(id string) *fsm.Job { return jobs[id] })
		text, commands := strings.Join(a.problems, "; "), fmt.Sprint(a.Commands)
		if !strings.HasSuffix(text, c.ending) || commands != c.commands {
			t.Errorf("%s: the remedy is %q with %s, want …%q with %s", name, text, commands, c.ending, c.commands)
		}
	}
}
