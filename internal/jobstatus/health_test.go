package jobstatus

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestRemedyForFailedPass(t *testing.T) {
	for class, want := range map[string]string{"permanent": "ctl run", "auth": "retry the job"} {
		c := NewCause(fsm.Cause{Code: fsm.CauseFailed, Class: class})
		if !strings.Contains(c.Remedy, want) || c.RemedyMessage.Text != c.Remedy {
			t.Errorf("NewCause() for class %s has the remedy %q (%v), want %q in it", class, c.Remedy, c.RemedyMessage, want)
		}
	}
}
