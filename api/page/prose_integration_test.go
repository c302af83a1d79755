//go:build integration

package page

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestProblemHasAButtonAndTheReadersTime(t *testing.T) {
	s := newStand(t)
	s.addJob("j", specBetween("s3://old/", "s3://new/"))
	s.respond("/v1/jobs/j", client.Job{
		ID: "j", State: fsm.Paused, Pass: 1, Class: "permanent", StartedAt: new(s.now()),
		Reason: "the directory was replaced at 2026-03-04T05:06:07.000123Z; restore it and resume the job (ctl continue)",
	})
	b := startPhone(t)
	if err := b.SetTimeZone("Asia/Shanghai"); err != nil {
		t.Fatal(err)
	}
	s.signInWith(b, s.token("ann", fsm.Operator, 0))
	for _, path := range []string{"/", "/jobs/j"} {
		s.openIn(b, path)
		var text string
		if err := b.Run("document.body.innerText", &text); err != nil {
			t.Fatal(err)
		}
		wantAbsent(t, text, "UTC", "05:06", "ctl ")
		if path != "/" && !strings.Contains(text, "13:06:07.000123") {
			t.Errorf("%s shows\n%s\nwant the time 13:06:07.000123", path, text)
		}
	}
	if err := b.Run("document.querySelector('.problem button').click()", nil); err != nil {
		t.Fatal(err)
	}
	waitInPage(t, b, "!!document.querySelector('#ask-continue:popover-open')")
}
