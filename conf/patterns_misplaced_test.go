package conf

import (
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
