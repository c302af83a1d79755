package move

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// versioned is a bucket that lists the given history after the deletion.
type versioned struct {
	*bucket
	etags []string // newest first; "-" is a delete marker, and "older" precedes the moved object
}

func (*versioned) AtVersion(_, _ string) store.Source { return nil }

func (*versioned) VersionState(context.Context) (store.VersionState, error) {
	return store.VersionState{Enabled: true}, nil
}

func (v *versioned) ListVersions(context.Context, store.VersionQuery) (page store.VersionPage, err error) {
	at := modified
	for i, etag := range v.etags {
		if etag == "older" {
			at = modified.Add(-time.Hour)
		}
		o := store.Object{Key: testKey, ETag: etag, ModTime: at}
		page.Entries = append(page.Entries, store.Version{Object: o, ID: fmt.Sprint("v", i), Marker: etag == "-", Latest: i == 0})
	}
	return page, v.call("versions")
}

func (v *versioned) RemoveVersion(_ context.Context, _, id string) error {
	v.add(v.scene.src)
	return v.call("remove:" + id)
}

func withHistory(etags string) step {
	return func(s *scene) { s.source = &versioned{s.from, strings.Fields(etags)} }
}

func TestDeletionOfANewerVersionIsUndone(t *testing.T) {
	checkMoves(t, fact("versioning"), []moveCase{
		{"only the moved version is hidden", withHistory("- source new source"), moved, ""},
		{"a newer one is hidden", withHistory("- new source"), "undone", "src.remove:v0=1"},
		{"written after the deletion", withHistory("new - new source"), moved, ""},
		{"not deleted, but written twice", withHistory("new new source"), moved, ""},
		{"another client's marker", withHistory("- new - source"), moved, ""},
		{"versioning is suspended", withHistory("- older source"), moved, ""},
		{"the moved version is missing", withHistory("- new new"), moved, ""},
		{"too many newer ones", withHistory("-" + strings.Repeat(" new", maxNewerEntries) + " source"), moved, ""},
		{"a store without versions", ordinary, moved, ""},
	})
	checkMoves(t, withHistory("- new source"), []moveCase{
		{"no versioning", ordinary, moved, "src.versions=0"},
		{"the object has a version ID", func(s *scene) { s.src.Features = store.FeatureVersions }, "undone", ""},
	})
	lostResponse := func(s *scene) { s.hooks["src.delete"] = func() error { sourceGone(s); return errTransient } }
	checkMoves(t, all(fact("versioning"), withHistory("- new source")), []moveCase{
		{"the server obeys conditions", fact("amazon"), moved, "src.versions=0"},
		{"the versions are hidden", failing("src.versions", errDenied), moved, ""},
		{"the marker stays", failing("src.remove:v0", errDenied), "remove the delete marker v0", ""},
		{"deleted by an earlier owner", all(sourceGone, takeover), "undone", ""},
		{"deleted by a lost request", lostResponse, "undone", ""},
		{"deleted by another client", sourceGone, moved, "src.versions=0"},
		{"canceled", all(sourceGone, takeover, failing("src.versions", context.Canceled)), aborted, ""},
	})
}
