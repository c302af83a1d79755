package logging

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestFollowersAreLoggedAsTheirRoot(t *testing.T) {
	child := fsm.ChildID("j", "photos")
	for id, want := range map[string]string{fsm.FollowerID("j"): "j", fsm.FollowerID(child): "j", child: child} {
		var out strings.Builder
		l, err := Open(Config{}, &out)
		if err != nil {
			t.Fatal(err)
		}
		l.Logger.With("job", id).Info("copied")
		if !strings.HasSuffix(out.String(), " job="+want+"\n") {
			t.Errorf("log of job %s = %q, want job=%s", id, out.String(), want)
		}
	}
}
