package jobstatus

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestRetryIsAdvisedOnlyAfterErrors(t *testing.T) {
	for class, want := range map[string]string{"auth": "retry the job", "": "ctl run"} {
		if c := NewCause(fsm.Cause{Code: fsm.CauseFailed, Class: class}); !strings.Contains(c.Remedy, want) {
			t.Errorf("NewCause() for the class %q has the remedy %q, want %q in it", class, c.Remedy, want)
		}
	}
}
