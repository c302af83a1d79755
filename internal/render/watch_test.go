package render

import (
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
)

func TestBacklogTextNamesTheSlowestKey(t *testing.T) {
	for want, w := range map[string]client.Watch{
		`2 keys pending, lag 6s, oldest "b/lease\n"`: {Backlog: 2, LagSeconds: 6, SlowestKey: "b/lease\n"},
		"2 keys pending (1 held), lag 6s":            {Backlog: 2, LagSeconds: 6, SlowestKey: "b/lease", Held: 1},
	} {
		if got := BacklogText(&w); got != want {
			t.Errorf("BacklogText() = %q, want %q", got, want)
		}
	}
}
