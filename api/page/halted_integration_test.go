//go:build integration

package page

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestOpenPageHidesItsContentWhileTheStateIsUnavailable(t *testing.T) {
	s := newStand(t)
	s.addJob("photographs", specBetween("s3://old/", "s3://new/"))
	b := startPhone(t)
	s.signInWith(b, s.token("ann", fsm.Viewer, 0))
	shows := func(text string) string { return fmt.Sprintf("document.body.innerText.includes(%q)", text) }
	waitInPage(t, b, shows("photographs"))

	s.haltOnWorker()
	waitInPage(t, b, shows("state is unavailable"))
	for text, want := range map[string]bool{"start nas (10.0.0.2:7461)": true, "photographs": false} {
		var got bool
		if err := b.Run(shows(text), &got); err != nil || got != want {
			t.Errorf("%s = %v, %v; want %v", shows(text), got, err, want)
		}
	}

	s.mu.Lock()
	s.leader = ownNode
	s.mu.Unlock()
	waitInPage(t, b, shows("photographs")+" && !"+shows("state is unavailable"))
}
