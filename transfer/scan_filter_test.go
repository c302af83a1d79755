package transfer

import (
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestExcludedUnreadableFolder: a folder that cannot be listed is a failure unless nothing in it could be wanted.
func TestExcludedUnreadableFolder(t *testing.T) {
	t.Parallel()
	for patterns, excluded := range map[string]bool{
		"lost+found **/lost+found/**/*": true, "/a/lost+found/**": true, "a/ a/**/*": true,
		"": false, "lost+found": false, "a/lost+found/*": false, "a/lost+found/*/**": false, "lost+found a/lost+found/**/*.tmp": false, "lost+found b/**": false,
	} {
		run := bareRun(&taskEnv{task: &Task{}, job: &Job{Options: Options{Filter: &filter.Filter{Exclude: strings.Fields(patterns)}}}})
		l := run.classify(listing.Pair{Src: &store.Object{Key: "a/lost+found/", Kind: store.KindSkipped, Reason: "unreadable directory", Err: os.ErrPermission}})
		if (l.src.Err == nil) != excluded || strings.HasPrefix(l.reason, "excluded by ") != excluded {
			t.Errorf("patterns %q: reason = %q, error = %v; want excluded = %v, and an error only if not excluded", patterns, l.reason, l.src.Err, excluded)
		}
	}
}
