package localrun

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAwaitMount(t *testing.T) {
	for _, c := range []struct {
		name        string
		hang, abort time.Duration
		want        string
	}{
		{"returns", time.Minute, time.Hour, "<nil>"},
		{"stays hung", time.Hour, time.Hour, "within --patience 10m0s"},
		{"interrupted", time.Hour, time.Minute, "deadline exceeded"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			at, err := store.Parse(dir)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(2 * c.hang)
				fsutil.WithTimeout(dir, time.Second, func() bool { time.Sleep(c.hang); return true })
				ctx, cancel := context.WithTimeout(t.Context(), c.abort)
				defer cancel()
				var notes []string
				err := awaitMount(ctx, &job.Side{At: at}, 10*time.Minute, func(format string, args ...any) {
					notes = append(notes, fmt.Sprintf(format, args...))
				})
				if !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("awaitMount() = %v, want %s", err, c.want)
				}
				if len(notes) != 1 || !strings.Contains(notes[0], "hung mount") {
					t.Errorf("notes = %q, want one about a hung mount", notes)
				}
			})
		})
	}
}
