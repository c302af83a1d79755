//go:build integration

package e2e_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/doubt"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// TestEmptyMarkerBesideFolder: some tools mark a folder by an empty object of its name. A source that may mean either is refused; with content
// in it, the object is what was named.
func TestEmptyMarkerBesideFolder(t *testing.T) {
	busy.Parallel(t)
	p := doubt.None(t)
	put := func(key, content string) {
		o := &memory.Object{Key: key, Type: "Normal", Header: http.Header{}, Modified: time.Now(), Data: []byte(content)}
		if err := p.Bucket.Put(o, nil); err != nil {
			t.Fatal(err)
		}
	}
	put("photos", "")
	put("photos/a.jpg", "a")
	put("photos-old", "b")
	put("alone", "")
	put("full", "content")
	put("full/b", "b")
	var c command
	for _, v := range p.Env {
		c.env = append(c.env, strings.Replace(v, "BRIGADE_DST_", "BRIGADE_SRC_", 1))
	}
	at := func(path string) string { return strings.Replace(p.Destination, "/?", "/"+path+"?", 1) }
	run := c.run(t, "import", at("photos"), t.TempDir(), "--yes")
	if run.want(t, 1); !strings.Contains(run.Stderr, `"photos"`) || !strings.Contains(run.Stderr, `"photos/"`) {
		t.Errorf(`stderr = %q, want both "photos" and "photos/" mentioned`, run.Stderr)
	}
	for path, objects := range map[string]int64{"photos/": 1, "alone": 1, "full": 1, "full/": 1} {
		if doc := c.run(t, "import", at(path), t.TempDir(), "--yes", "--json").want(t, 0).document(t); doc.Objects["copied"] != objects {
			t.Errorf("%s: object counts = %v, want %d copied", path, doc.Objects, objects)
		}
	}
}
