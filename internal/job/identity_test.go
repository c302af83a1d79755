package job

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestOnlyThePlaceIdentifiesAJob(t *testing.T) {
	idOf := func(source string) string {
		return ImportID(Providers(), "list", Sides{Source: &Side{At: parse(t, source)}})
	}
	for _, test := range []struct {
		a, b string
		same bool
	}{
		{"file:///a", "file:///a?empty_dirs=true&links=follow", true},
		{"s3://b/p", "s3://b/p?anonymous=true&list_order=none&requester_pays=true", true},
		{"s3://b/p?endpoint=http://h", "s3://b/p?endpoint=http://h&path_style=true&region=r", true},
		{"s3://b/p", "s3://b/p/", true},
		{"s3://b/p?endpoint=http://h", "s3://b/p?endpoint=HTTP://H:80/", true},
		{"s3://b/p?endpoint=https://h", "s3://b/p?endpoint=h:443", true},
		{"s3://b/p/", "s3://b/p//", false},
		{"s3://b/p", "s3://b/P", false},
		{"s3://b/p?endpoint=http://h", "s3://b/p?endpoint=https://h", false},
		{"s3://b/p?endpoint=http://h", "s3://b/p?endpoint=http://h:443", false},
		{"file:///a?links=keep", "file:///b?links=keep", false},
		{"s3://b/p?endpoint=http://h", "s3://b/p?endpoint=http://i", false},
		{"s3://b/p", "s3://b/p?profile=other", false},
		{"s3://b/p", "s3://b/p?region=r", false},
		{"urllist:/urls", "urllist:/urls?cut=1", false},
	} {
		if got := idOf(test.a) == idOf(test.b); got != test.same {
			t.Errorf("%s and %s have the same ID: %t, want %t", test.a, test.b, got, test.same)
		}
		d := Difference{"source.url", strconv.Quote(test.a), strconv.Quote(test.b)}
		if got := d.ChangesIdentity(Providers()); got == test.same {
			t.Errorf("ChangesIdentity from %s to %s = %t, want %t", test.a, test.b, got, !test.same)
		}
	}
}

func TestJobsOfEarlierReleasesMatchOtherSpellings(t *testing.T) {
	const source, destination = "s3://a/p//", "s3://b/q/?endpoint=https://H"
	idOf := func(from, to string) string { return defaultID("copy", parse(t, from).String(), parse(t, to).String()) }
	want := []string{
		idOf(source, destination), idOf(source, "s3://b/q/?endpoint=https://h"), idOf(source, "s3://b/q?endpoint=h:443/"),
	}
	saved := []string{want[2], idOf("s3://a/p/", destination), want[1], idOf(source, "s3://b/q/?endpoint=http://h"), want[0]}
	ends := Sides{Source: &Side{At: parse(t, source)}, Destination: &Side{At: parse(t, destination)}}
	if got := MatchingImports(Providers(), "copy", ends, saved); !slices.Equal(got, want) {
		t.Errorf("MatchingImports = %q, want %q", got, want)
	}
}

func TestAdviceForAConnectionStringHasNoShortenedPath(t *testing.T) {
	got := new(Env).lookalikeText("r1,region=x:bk1", "of a comma")
	if want := "or write ./ before it if it is a path"; !strings.HasSuffix(got, want) {
		t.Errorf("lookalikeText = %q, want the suffix %q", got, want)
	}
}
