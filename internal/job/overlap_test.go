package job

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestOverlapOfURLs(t *testing.T) {
	const ep = "?endpoint=http://H:80"
	for _, tc := range []struct{ src, dst, want string }{
		{"s3://b/", "s3://b/", "the same location"},
		{"s3://b/a/", "s3://b/", "the source s3://b/a/ is inside the destination"},
		{"s3://b/", "s3://b/a/", "the destination s3://b/a/ is inside the source"},
		{"s3://b/a", "s3://b/a/", "the same location"},
		{"s3://b/a/", "s3://b/ab/", ""},
		{"s3://b/a/", "s3://b/c/", ""},
		{"s3://b/", "s3://c/", ""},
		{"s3://b/" + ep, "s3://b/?endpoint=http://h", "the same location"},
		{"s3://b/?endpoint=https://h:443&region=x", "s3://b/a/?endpoint=h", "is inside the source"},
		{"s3://b/?endpoint=http://localhost:1", "s3://b/?endpoint=http://127.0.0.1:1", "the same location"},
		{"s3://b/?endpoint=http://h:1", "s3://b/?endpoint=http://h:2", ""},
		{"s3://b/?endpoint=http://h:1", "s3://b/", ""},
		{"s3://b/x/", "/b/x/", ""},
		{"obs://b/?region=cn-north-4", "s3://b/a/?endpoint=obs.cn-north-4.myhuaweicloud.com", "is inside the source"},
		{"obs://b/?region=cn-north-4", "obs://b/a/?region=cn-north-1", ""},
		{"ks3://b/?region=cn-beijing", "ks3://b/?endpoint=https://ks3-cn-beijing.ksyuncs.com", "the same location"},
		{"oss://b/x/?region=cn-hangzhou", "oss://b/?endpoint=oss-cn-hangzhou-internal.aliyuncs.com", "is inside the destination"},
		{"azblob://con/x/?account=acc", "azblob://con/?endpoint=https://acc.blob.core.windows.net", "is inside the destination"},
		{"azblob://con/?account=acc", "azblob://con/?account=other", ""},
		{"oss://b/?region=cn-hangzhou", "oss://c/?region=cn-hangzhou", ""},
		{"gs://b/x/", "gs://b/?endpoint=https://storage.me-central2.rep.googleapis.com", "is inside the destination"},
		{"gs://b/", "gs://b/?endpoint=http://127.0.0.1:4443", ""},
		{"oss://b/?endpoint=http://h:1", "oss://b/?endpoint=http://h:2", ""},
		{"cos://b-1250000000/x/?region=ap-beijing", "cos://b-1250000000/?endpoint=cos-internal.ap-beijing.tencentcos.cn", "is inside the destination"},
		{"cos://b-1250000000/?region=ap-beijing", "cos://b-1250000000/?region=accelerate", "the same location"},
		{"cos://b-1250000000/?region=ap-beijing", "cos://c-1250000000/?region=ap-beijing", ""},
		{"cos://b-1250000000/?endpoint=http://h:1", "cos://b-1250000000/?endpoint=http://h:2", ""},
		{"oss://b/?endpoint=http://h:1", "s3://b/?endpoint=http://h:1", ""},
		{"bos://b/x/?region=bj", "bos://b/?endpoint=bj.bcebos.com", "is inside the destination"},
		{"uss://b/x/", "uss://b/?endpoint=v1.api.upyun.com", "is inside the destination"},
		{"bos://b/?region=bj", "bos://c/?region=bj", ""},
	} {
		err := overlap(Providers(), parse(t, tc.src), parse(t, tc.dst), &fsm.Spec{Type: "copy"})
		checkError(t, tc.src+" to "+tc.dst, err, tc.want)
	}
}

func TestOverlapOfFiles(t *testing.T) {
	dir := t.TempDir()
	for _, d := range []string{"src/sub", "srcs", "other"} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "src/file"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(dir, "src"), filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ src, dst, want string }{
		{"src", "src", "the same location"},
		{"src", "src/", "the same location"},
		{"src", "src/sub", "is inside the source"},
		{"src", "src/new/deep", "is inside the source"},
		{"src/sub", "src", "is inside the destination"},
		{"src", "srcs", ""},
		{"src", "new/deep", ""},
		{"src", "other/../src/sub", "is inside the source"},
		{"src", "link/new", "is inside the source"},
		{"link", "src", "the same location"},
		{"src/file", "other", ""},
		{"src/file", "src/sub", ""},
		{"src/file", "src", "the same location"},
		{"src/file", "src/file", "is inside the source"},
	} {
		err := overlap(Providers(), parse(t, filepath.Join(dir, tc.src)), parse(t, filepath.Join(dir, tc.dst)), &fsm.Spec{Type: "copy"})
		checkError(t, tc.src+" to "+tc.dst, err, tc.want)
	}
}

func TestOverlapBySelectedKeys(t *testing.T) {
	type spec = fsm.Spec
	patterns := func(dialect string, include, exclude []string) spec {
		return spec{Filter: fsm.FilterSpec{Patterns: dialect, Include: include, Exclude: exclude}}
	}
	tars, top, done := []string{"*.tar"}, []string{"/*.tar"}, []string{"/done/**"}
	syncs := patterns("", nil, done)
	syncs.Delete.Mode = "apply"
	saves := patterns("", nil, done)
	saves.BackupDir = "done/old/"
	list, object := spec{Filter: fsm.FilterSpec{KeysFrom: "keys"}}, spec{Source: fsm.Side{SingleKey: new("a")}}
	for _, tc := range []struct {
		src, dst string
		spec     spec
		want     string
	}{
		{"in/", "in/done", patterns("", nil, done), ""},
		{"in/", "in/done/deep/", patterns("", nil, done), ""},
		{"in/", "in/done/", patterns("", top, nil), ""},
		{"in/done/", "in/", patterns("", top, nil), ""},
		{"in/", "in/done/", list, ""},
		{"in/done/a", "in/", object, ""},
		{"in/a", "in/", object, "is inside the destination"},
		{"in/", "in/", patterns("", top, nil), "the same location"},
		{"in/done/", "in/", list, "--exclude '/done/**'"},
		{"in/", "in/other/", patterns("", nil, done), "--exclude '/other/**'"},
		{"in/", "in/a,b/", spec{}, "--exclude '/a?b/**'"},
		{"in/", "in/done/", patterns("aws", tars, []string{"*"}), "--exclude 'done/*'"},
		{"in/", "in/done/", patterns("rclone", tars, done), "--filter '- /done/**'"},
		{"in/", "in/done/", syncs, "two separate locations"},
		{"in/done/", "in/", saves, "two separate locations"},
	} {
		tc.spec.Type = fsm.TypeCopy
		err := overlap(Providers(), parse(t, "s3://b/"+tc.src), parse(t, "s3://b/"+tc.dst), &tc.spec)
		checkError(t, tc.src+" to "+tc.dst, err, tc.want)
	}
}

// savedDir is a directory in which a pass has saved objects.
const savedDir = "trash/brigade-20260102T030405Z-0123abcd"

func excluding(patterns ...string) fsm.Spec {
	return fsm.Spec{Filter: fsm.FilterSpec{Exclude: patterns}}
}

func TestIsHarmless(t *testing.T) {
	root := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(root, "dir"), 0o700), os.WriteFile(filepath.Join(root, "file"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	type spec = fsm.Spec
	mounted := func(source, destination string) mount.Overlap {
		return mount.Overlap{Source: source, Destination: destination, Mounted: true}
	}
	inSource, inDestination := mount.Overlap{Source: "dir"}, mount.Overlap{Destination: "dir"}
	withoutDir, keys := excluding("/dir/**"), fsm.FilterSpec{KeysFrom: "keys"}
	object := func(key string) fsm.Side { return fsm.Side{SingleKey: &key} }
	for name, c := range map[string]struct {
		overlap mount.Overlap
		spec    spec
		want    bool
	}{
		"mount in a copy":                     {mounted("dir", ""), spec{}, false},
		"mount in a check":                    {mounted("dir", ""), spec{Type: fsm.TypeVerify}, true},
		"nested check":                        {inSource, spec{Type: fsm.TypeVerify}, false},
		"restore from a mount":                {mounted("", savedDir), spec{}, true},
		"mounted backup within the source":    {mounted("dir", savedDir), spec{}, false},
		"restore that saves into the backup":  {mounted("", savedDir), spec{BackupDir: savedDir + "/"}, false},
		"nested restore is left to isRestore": {mount.Overlap{Destination: savedDir}, excluding("/trash/**"), false},
		"sync without the mount":              {mounted("dir", ""), spec{Filter: withoutDir.Filter, Delete: fsm.DeleteSpec{Mode: "apply"}}, true},
		"mount with a key list":               {mounted("dir", ""), spec{Filter: keys}, false},
		"same location with a key list":       {mount.Overlap{}, spec{Filter: keys}, false},
		"wildcard excludes the destination":   {inSource, excluding("d*"), true},
		"wildcard may not exclude a mount":    {mounted("dir", ""), excluding("d*"), false},
		"wildcard may not exclude the source": {inDestination, excluding("d*"), false},
		"excluded mounted file":               {mounted("file", ""), excluding("/file"), true},
		"pattern that misses a mounted file":  {mounted("file", ""), excluding("/file/*"), false},
		"mount is written under another path": {mounted("other", "dir"), excluding("/other/**"), false},
		"both paths are excluded":             {mounted("other", "dir"), excluding("/other/**", "/dir/**"), true},
		"the source lacks the other path":     {mounted("dir", "other"), withoutDir, true},
		"object onto itself":                  {inDestination, spec{Source: object("dir"), Destination: &fsm.Side{}}, false},
		"object with a new name":              {inDestination, spec{Source: object("dir"), Destination: new(object("b"))}, true},
		"object among the backups":            {inDestination, spec{Source: object("a"), BackupDir: "dir/"}, false},
		"source in the trash":                 {mount.Overlap{Destination: "dir/a"}, spec{Filter: withoutDir.Filter, Delete: fsm.DeleteSpec{Trash: "dir/"}}, false},
		"backups elsewhere":                   {inDestination, spec{Filter: withoutDir.Filter, BackupDir: "old/"}, true},
	} {
		c.spec.Type = cmp.Or(c.spec.Type, fsm.TypeCopy)
		if got := isHarmless(c.overlap, parse(t, root), &c.spec); got != c.want {
			t.Errorf("%s: isHarmless() = %t, want %t", name, got, c.want)
		}
	}
	if isHarmless(inSource, parse(t, filepath.Join(root, "file")), &withoutDir) {
		t.Error("isHarmless() for a source that is a file = true, want false")
	}
}

func sidesAt(t *testing.T, source, destination string) Sides {
	credentials := store.Credentials{AccessKey: "AK", SecretKey: "SK"}
	return Sides{
		Source:      &Side{Role: store.RoleSource, At: parse(t, source), Credentials: credentials},
		Destination: &Side{Role: store.RoleDestination, At: parse(t, destination), Credentials: credentials},
	}
}

func TestOverlapIsCheckedAtSubmissionAndOnEachNode(t *testing.T) {
	root := t.TempDir() + "/"
	if err := errors.Join(os.MkdirAll(root+savedDir+"/a", 0o700), os.Symlink(savedDir, root+"latest")); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		src, dst string
		spec     fsm.Spec
		want     string
		links    string // the source's option afterwards
	}{
		"apart":                              {savedDir, "new", fsm.Spec{}, "", ""},
		"nested":                             {"trash", "", fsm.Spec{}, "inside the destination", ""},
		"restore":                            {savedDir, "", fsm.Spec{}, "", "keep"},
		"restore through a link":             {"latest", "", fsm.Spec{}, "", "keep"},
		"restore that deletes":               {savedDir, "", fsm.Spec{Delete: fsm.DeleteSpec{Mode: "apply"}}, "two separate locations", ""},
		"restore that saves into its source": {savedDir, "", fsm.Spec{BackupDir: savedDir + "/"}, "two separate locations", ""},
		"within a backup":                    {savedDir + "/a", savedDir, fsm.Spec{}, "inside the destination", ""},
	} {
		c.spec.Type = fsm.TypeCopy
		s := sidesAt(t, root+c.src, root+c.dst)
		checkError(t, name+": checkOverlapHere()", checkOverlapHere(Providers(), s, c.spec, nil), c.want)
		checkError(t, name+": checkOverlap()", new(Env).checkOverlap(WithoutStores(t.Context()), s, c.spec, false), c.want)
		if got := s.Source.At.Options.Get("links"); got != c.links {
			t.Errorf("%s: checkOverlap() set links=%q, want %q", name, got, c.links)
		}
	}
	for _, writesNothing := range []fsm.Spec{{Type: fsm.TypeVerify}, {Type: fsm.TypeCopy, Buckets: fsm.BucketsSpec{All: true}}} {
		checkError(t, "checkOverlapHere() for a job that writes nothing", checkOverlapHere(Providers(), sidesAt(t, root, root), writesNothing, nil), "")
	}
}

func TestOverlapOfASourceThatMayBeAnObject(t *testing.T) {
	const inside = "inside the destination"
	for name, c := range map[string]struct {
		src       string
		unchanged bool
		want      string
	}{
		"not known to be an object": {"s3://b/dir/a", false, inside},
		"accepted before an edit":   {"s3://b/dir/a", true, ""},
		"onto itself":               {"s3://b/a", true, inside},
		"prefix":                    {"s3://b/dir/a/", true, inside},
	} {
		err := new(Env).checkOverlap(WithoutStores(t.Context()), sidesAt(t, c.src, "s3://b/"), fsm.Spec{Type: fsm.TypeCopy}, c.unchanged)
		checkError(t, name+": checkOverlap()", err, c.want)
	}
	for source, want := range map[string]bool{"overlap.go": true, "users": false} {
		abs, _ := filepath.Abs(source)
		if got := (&Env{Stores: Providers()}).isObject(t.Context(), &Side{Role: store.RoleSource, At: parse(t, abs)}); got != want {
			t.Errorf("isObject(%s) = %t, want %t", source, got, want)
		}
	}
}

func TestKeepApart(t *testing.T) {
	for name, c := range map[string]struct {
		sides  Sides
		single *string
		nested bool
		output string
	}{
		"destination inside": {sidesAt(t, "s3://b/", "s3://b/done/"), nil, true, "done/"},
		"source inside":      {sidesAt(t, "s3://b/done/", "s3://b/"), nil, true, ""},
		"one object":         {sidesAt(t, "s3://b/done/a", "s3://b/"), new("a"), false, ""},
		"restore":            {sidesAt(t, "s3://b/"+savedDir+"/", "s3://b/"), nil, false, ""},
		"no destination":     {Sides{}, nil, false, ""},
	} {
		spec := excluding("/done/**")
		patterns, err := filterOf(&spec)
		if err != nil {
			t.Fatal(err)
		}
		j := transfer.Job{Options: transfer.Options{Filter: patterns, SingleKey: c.single}}
		keepApart(Providers(), &j, c.sides, &spec)
		if j.Nested != c.nested || patterns.Output != c.output {
			t.Errorf("%s: keepApart() set Nested = %t and Output = %q, want %t and %q", name, j.Nested, patterns.Output, c.nested, c.output)
		}
	}
}
