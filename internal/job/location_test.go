package job

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func parse(t *testing.T, url string) store.Location {
	t.Helper()
	l, err := store.Parse(url)
	if err != nil {
		t.Fatal(err)
	}
	return Canonical(l)
}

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
		err := overlap(parse(t, tc.src), parse(t, tc.dst), &fsm.Spec{Type: "copy"})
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
		err := overlap(parse(t, filepath.Join(dir, tc.src)), parse(t, filepath.Join(dir, tc.dst)), &fsm.Spec{Type: "copy"})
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
		err := overlap(parse(t, "s3://b/"+tc.src), parse(t, "s3://b/"+tc.dst), &tc.spec)
		checkError(t, tc.src+" to "+tc.dst, err, tc.want)
	}
}

func checkError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
		t.Errorf("%s: got error %v, want %q", name, err, want)
	}
}

func TestDefaultID(t *testing.T) {
	// SHA-256 of "copy\nfile:///a\ns3://b/p", first 12 hexadecimal digits.
	if got, want := defaultID("copy", "file:///a", "s3://b/p"), "import-d1273a14422a"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if defaultID("copy", "a", "b") == defaultID("verify", "a", "b") {
		t.Error("the type does not count")
	}
}

func TestCanonical(t *testing.T) {
	for a, b := range map[string]string{
		"/data/x/": "/data/x", "file:///data//x/./": "/data/x", "s3://b": "s3://b/", "S3://b/p?region=r&endpoint=e": "s3://b/p?endpoint=e&region=r",
	} {
		if x, y := parse(t, a).String(), parse(t, b).String(); x != y {
			t.Errorf("%s is %s, but %s is %s", a, x, b, y)
		}
	}
}
