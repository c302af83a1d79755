//go:build integration

package e2e_test

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// wantOmissions checks the fields left_behind and lost of the JSON that a command printed.
func (r result) wantOmissions(t *testing.T, what string, leftBehind []string, lost map[string]int64) {
	t.Helper()
	var got struct {
		LeftBehind []string `json:"left_behind"`
		Lost       map[string]int64
	}
	if err := json.Unmarshal([]byte(r.want(t, 0).Stdout), &got); err != nil {
		t.Fatalf("%s: cannot decode stdout: %v in %s", what, err, r.Stdout)
	}
	if !slices.Equal(got.LeftBehind, leftBehind) || !maps.Equal(got.Lost, lost) {
		t.Errorf("%s has left_behind %q and lost %v, want %q and %v", what, got.LeftBehind, got.Lost, leftBehind, lost)
	}
}

func (r result) wantText(t *testing.T, what, text string) {
	t.Helper()
	if !strings.Contains(r.want(t, 0).Stdout, text) {
		t.Errorf("%s printed\n%s\nwant it to contain %q", what, r.Stdout, text)
	}
}

func TestVersionsAndLocksAreReported(t *testing.T) {
	busy.Parallel(t)
	from := newBucket(t)
	from.name += "-locked"
	_, err := from.client.CreateBucket(t.Context(), &s3.CreateBucketInput{
		Bucket: &from.name, ObjectLockEnabledForBucket: aws.Bool(true),
	})
	if err != nil {
		t.Fatal(err)
	}
	from.put(t, "plain", "first")
	from.put(t, "plain", "second")
	_, err = from.client.PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: &from.name, Key: aws.String("held"), Body: strings.NewReader(strings.Repeat("x", 200<<10)),
		ObjectLockMode: types.ObjectLockModeGovernance, ObjectLockRetainUntilDate: aws.Time(time.Now().Add(time.Hour)),
		ObjectLockLegalHoldStatus: types.ObjectLockLegalHoldStatusOn, WebsiteRedirectLocation: aws.String("/plain"),
	})
	if err != nil {
		t.Fatal(err)
	}
	bucketHas := []string{"older versions", "retention", "legal hold"}
	heldHas := map[string]int64{"retention": 1, "legal hold": 1, "website redirect": 1}
	p := from.behind(t)
	c := command{env: from.env("SRC", "DST")}
	src, dst := from.location(""), newBucket(t).location("")

	c.run(t, "plan", src, dst, "--json").wantOmissions(t, "plan", bucketHas, heldHas)
	c.run(t, "import", src, dst, "--dry-run", "--json").wantOmissions(t, "the dry run", bucketHas, nil)
	heads, settings := p.Count(s3op.HeadObject), p.Count(s3op.Other)
	// versitygw returns locks only for HEAD, which a copy in parts sends anyway.
	r := c.run(t, "import", src, dst, "--yes", "--json", "--set", "multipart.threshold=100KiB")
	r.wantOmissions(t, "import", bucketHas, heldHas)
	if heads, settings := p.Count(s3op.HeadObject)-heads, p.Count(s3op.Other)-settings; heads != 1 || settings != 3 {
		t.Errorf("import sent %d HEADs and %d requests for settings, want 1 and 3", heads, settings)
	}
	c.run(t, "import", src, dst, "--yes").wantText(t, "the second pass", "older versions in "+from.name+": not requested")

	p.Add(faults.Rule{Ops: []s3op.Operation{s3op.Other}, Fault: faults.Fault{Status: 403, Code: "AccessDenied"}})
	c.run(t, "import", src, dst, "--yes", "--json").wantOmissions(t, "a pass that may not read settings", bucketHas[:1], heldHas)
}

func TestPlainBucketLeavesNothingBehind(t *testing.T) {
	busy.Parallel(t)
	from := newBucket(t)
	from.put(t, "k", "content")
	p := from.behind(t)
	c := command{env: from.env("SRC", "DST")}
	args := []string{"import", from.location(""), newBucket(t).location(""), "--yes", "--json"}
	c.run(t, args...).wantOmissions(t, "import", nil, nil)
	for _, status := range []int{403, 500, 501} {
		p.Replace(faults.Rule{Ops: []s3op.Operation{s3op.Other}, Fault: faults.Fault{Status: status}})
		c.run(t, args...).wantOmissions(t, "import with "+http.StatusText(status), nil, nil)
	}
}

// The documents are those that each vendor's Go SDK decodes for GetBucketVersioning.
func TestVersioningOfVendorsIsReported(t *testing.T) {
	busy.Parallel(t)
	const inXML = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	for name, tc := range map[string]struct {
		from     vendor
		document string
	}{
		"oss": {newOSSBucket(t), inXML}, "cos": {newCOSBucket(t), inXML}, "bos": {newBOSBucket(t), `{"status":"enabled"}`},
	} {
		c := command{env: tc.from.env("SRC")}
		args := []string{"import", tc.from.location(""), t.TempDir(), "--yes", "--json"}
		c.run(t, args...).wantOmissions(t, name+" without versioning", nil, nil)
		tc.from.onRequest(func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("versioning") {
				io.WriteString(w, tc.document)
			}
			return r.URL.Query().Has("versioning")
		})
		c.run(t, args...).wantOmissions(t, name, []string{"older versions"}, nil)
	}
}

func TestHardLinksAndXattrsAreReported(t *testing.T) {
	busy.Parallel(t)
	src := t.TempDir()
	for name, size := range map[string]int{"plain": 1, "linked": 1, "empty": 0, "streamed": 5 << 20, "parts": 7 << 20} {
		path := filepath.Join(src, name)
		if err := os.WriteFile(path, make([]byte, size), 0o644); err != nil {
			t.Fatal(err)
		}
		if size == 1 {
			continue
		}
		if err := unix.Setxattr(path, "user.color", []byte("blue"), 0); err != nil {
			needs.Lacks(t, "set an extended attribute: %v", err)
		}
	}
	if err := os.Link(filepath.Join(src, "linked"), filepath.Join(src, "second")); err != nil {
		t.Fatal(err)
	}
	want := map[string]int64{"hard link": 2, "xattrs": 3}
	to, dir := newBucket(t), t.TempDir()
	c := command{env: to.env("DST")}
	c.run(t, "plan", src, dir, "--json").wantOmissions(t, "plan", nil, want)
	c.run(t, "plan", src, dir).wantText(t, "plan", "hard links of 2 objects")
	c.run(t, "import", src, dir, "--dry-run").wantText(t, "the dry run", "extended attributes of 3 objects")
	c.run(t, "import", src, dir, "--yes").wantText(t, "import", "hard links of 2 objects")
	r := c.run(t, "import", src, to.location(""), "--yes", "--json", "--set", "multipart.threshold=6MiB")
	r.wantOmissions(t, "import", nil, want)
	if lossy := r.document(t).Objects["lossy"]; lossy != 5 {
		t.Errorf("objects.lossy = %d, want 5", lossy)
	}
}

// A multipart upload does not inherit tags, as a single-request copy does.
func TestServerSideCopyInPartsKeepsTags(t *testing.T) {
	busy.Parallel(t)
	s3b, ossb := newBucket(t), newOSSBucket(t)
	s3b.put(t, "seed/k", strings.Repeat("x", 200<<10))
	_, err := s3b.client.PutObjectTagging(t.Context(), &s3.PutObjectTaggingInput{
		Bucket: &s3b.name, Key: aws.String("seed/k"), Tagging: tagging("team", "blue"),
	})
	if err != nil {
		t.Fatal(err)
	}
	type side interface { // unlike vendor, it includes *bucket
		location(prefix string, options ...string) string
		env(sides ...string) []string
	}
	for name, b := range map[string]side{"s3": s3b, "oss": ossb, "cos": newCOSBucket(t), "bos": newBOSBucket(t)} {
		run := func(from side, src string, to side, dst, set string) {
			c := command{env: append(from.env("SRC"), to.env("DST")...)}
			c.run(t, "import", from.location(src), to.location(dst), "--yes", "--set", set).want(t, 0)
		}
		run(s3b, "seed/", b, "a/", "preserve.tags=true")
		run(b, "a/", b, "b/", "multipart.threshold=100KiB")
		run(b, "b/", s3b, name+"/", "preserve.tags=true")
		wantTags(t, name, s3b.tags(t, name+"/k"), map[string]string{"team": "blue"})
	}
}
