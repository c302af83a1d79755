//go:build integration

package webform

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestOddNamesSelectTheirPrefix(t *testing.T) {
	n, s3 := treetest.StartNode(t), servers.StartVersityGW(t)
	b, bucket := openTab(t, n, "<img", "\u202e"), s3.NewBucket(t)
	addRemote(b, "store", s3)
	long := strings.Repeat(strings.Repeat("x", 249)+"/", 4)
	names := []string{" a ", `"q"`, "#x", "$HOME", "%41", "*", "<img src=x>", "a\nb", "a?b=c", long, "\u202egpj", "中，文"}
	for i, name := range names {
		write(t, filepath.Join(s3.Dir, bucket, name, "f"), strings.Repeat("x", i+1))
	}
	form := b.newJob("copy").submit("destination.url", n.Dst)
	buckets := form.submit("browse", "source").submit("open", "store:").shows("store:" + bucket + "/")
	buckets.submit("do", "choose").holds("source.remote", "store").holds("source.url", "").submit("do", "yaml").shows("all: true")
	withKeys := form.submit("source.access_key", s3.AccessKey, "source.secret_key", s3.SecretKey)
	byURL := withKeys.submit("browse", "source", "source.url", "s3://?endpoint="+s3.URL).shows(bucket)
	byURL.submit("do", "choose").submit("do", "plan", "destination.url", "store:", "buckets.rename", bucket+"=copy").
		shows(fmt.Sprintf("To copy</dt><dd>%d<", len(names)))
	for _, top := range []*tab{
		buckets.submit("open", buckets.entries()[0]),
		form.submit("browse", "source", "source.url", filepath.Join(s3.Dir, bucket)),
		byURL.submit("open", byURL.entries()[0]),
	} {
		if len(top.entries()) != len(names) {
			t.Fatalf("entries = %q, want one for each of %q", top.entries(), names)
		}
		for i, entry := range top.entries() {
			page := top.submit("open", entry)
			for len(page.entries()) > 0 {
				page = page.submit("open", page.entries()[0])
			}
			page.shows("Use this location").submit("do", "choose").submit("do", "plan").
				shows(fmt.Sprintf("Size</dt><dd>%d B<", i+1), "To copy</dt><dd>1<")
		}
	}
}

func TestBrowsingHasTheLimitsOfAJob(t *testing.T) {
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Src, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	write(t, n.Dst+"/private/f", "x")
	must(t, os.Symlink(n.Dst, n.Src+"/link"))
	must(t, os.Mkdir(n.Src+"/empty", 0o755))
	n.Start("--paths", n.Src)
	c, err := n.Client()
	must(t, err)
	for location, want := range map[string][]string{
		"": {n.Src}, n.Src: {"d/", "empty/"}, "file://" + n.Src + "?links=follow": {"d/", "empty/"},
	} {
		d, err := c.Browse(t.Context(), client.Browse{Location: location})
		must(t, err)
		var names []string
		for _, e := range d.Entries {
			names = append(names, e.Key)
		}
		if !slices.Equal(names, want) || d.Parent != "" {
			t.Errorf("Browse(%q) = %q with parent %q, want %q without a parent", location, names, d.Parent, want)
		}
	}
	for _, b := range []client.Browse{
		{Location: n.Dst}, {Location: n.Data}, {Location: n.Src + "/link"}, {Location: n.Src + "/../dst"}, {Location: "relative"},
		{Location: n.Src, Continue: "!"}, {Location: n.Src, AccessKey: "env:A", SecretKey: "env:B"},
	} {
		if d, err := c.Browse(t.Context(), b); err == nil {
			t.Errorf("Browse(%+v) = %+v, want an error", b, d)
		}
	}
	openTab(t, n).newJob("copy").submit("do", "plan", "source.url", n.Dst, "destination.url", n.Src+"/empty").rejects("source.url")
}
