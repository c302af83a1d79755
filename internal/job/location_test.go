package job

import (
	"strings"
	"testing"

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
