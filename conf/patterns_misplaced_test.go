package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestBucketInAnExclusionProtects(t *testing.T) {
	for _, dialect := range []string{"", DialectRclone, DialectAWS, DialectMC} {
		for _, id := range []string{"one", "all~app"} {
			for pattern := range strings.FieldsSeq("app/up/** /app/up/** renamed/up/** /renamed/up/** other/up/** /*.tmp") {
				spec := &fsm.Spec{
					ID: id, Source: fsm.Side{URL: "s3://app/"}, Destination: &fsm.Side{URL: "s3://renamed/"},
					Filter: fsm.FilterSpec{Patterns: dialect, Exclude: []string{pattern}},
				}
				f, err := CompilePatterns(spec)
				if err == nil {
					f.Intended, err = IntendedPatterns(spec, func(string) bool { return false })
				}
				if err != nil {
					t.Fatal(err)
				}
				want := pattern != "other/up/**" && pattern != "/*.tmp"
				if got := f.KeepReason("up/a") != ""; got != want || f.KeepReason("a") != "" {
					t.Errorf("job %s, dialect %q: %s keeps up/a: %v, want %v, and no other key", id, dialect, pattern, got, want)
				}
				if f.Rejects(&store.Object{Key: "up/a"}) {
					t.Errorf("job %s, dialect %q: %s lets delete.excluded delete up/a, want it kept", id, dialect, pattern)
				}
			}
		}
	}
}

func TestOnlyEvidentExclusionsSkipKeys(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "data")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		destination, dialect, pattern string
		skips                         bool
	}{
		{"b/p", DialectRclone, "data/up/*", false},
		{"b/p", "", "data/up/*", false},
		{"data", DialectRclone, "data/up/*", false},
		{"b", DialectAWS, "b/up/*", true},
		{"b/p", DialectRclone, "b/p/up/*", true},
		{"b/p", DialectMC, "nas/b/p/up/*", true},
		{"b/p", DialectAWS, dir + "/up/*", true},
		{"b/p", DialectRclone, dir + "/up", true},
		{"b/p", "", dir + "/up/**", true},
	} {
		spec := &fsm.Spec{
			Source: fsm.Side{URL: "file://" + link}, Destination: &fsm.Side{URL: "s3://" + c.destination, Remote: "nas"},
			Filter: fsm.FilterSpec{Patterns: c.dialect, Exclude: []string{c.pattern}},
		}
		f, err := CompilePatterns(spec)
		if err == nil {
			f.Intended, err = IntendedPatterns(spec, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		if skips, kept := f.SkipsKey("up/a"), f.KeepReason("up/a") != ""; skips != c.skips || !kept {
			t.Errorf("%+v: up/a is skipped: %t, and kept: %t; want %t and true", c, skips, kept, c.skips)
		}
	}
}

func TestRclonePatternMayStartWithTheSourceBucketsName(t *testing.T) {
	for pattern, want := range map[string]bool{"data/*.csv": false, "/data/*.csv": true, "nas:data/*.csv": true} {
		meant, evident := patternEnds{source: "s3://data"}.reader()(pattern, DialectRclone)
		if meant != "*.csv" || evident != want {
			t.Errorf("%s is read as %q, evident: %t; want *.csv and %t", pattern, meant, evident, want)
		}
	}
}
