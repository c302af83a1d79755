package conf

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestDialectAppliesWhereverItIsInTheFile(t *testing.T) {
	j, err := Parse("job.yaml", []byte("filter:\n  exclude: [' a,b ', '{{x}}']\n  patterns: rclone\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := WrittenPatterns(j.PatternSpec()).Exclude, []string{" a,b ", "{{x}}"}; !slices.Equal(got, want) {
		t.Errorf("filter.exclude = %q, want %q", got, want)
	}
}

func TestMisplacedPatterns(t *testing.T) {
	for _, c := range []struct{ source, dialect, pattern, want string }{
		{"s3://b/p/?region=x", "", "b/p/tmp/**", "tmp/**"},
		{"s3://b/p/", "aws", "s3://b/p/tmp/*", "tmp/*"},
		{"old:b/p", "", "p/tmp/**", "tmp/**"},
		{"old:b", "rclone", "/b/tmp/**", "tmp/**"},
		{"old:b", "", "/b/tmp/**", ""},
		{"file:///no/logs", "", "logs/**", ""},
		{"file:///no/logs", "", "../logs/tmp", "tmp"},
		{"/no/logs", "aws", "/no/logs/tmp/*", ""},
		{"/no/logs", "aws", "/tmp/*", "tmp/*"},
		{"/no/logs", "rclone", "/tmp/*", ""},
	} {
		got := ""
		for _, m := range (patternEnds{source: c.source}).find(fsm.FilterSpec{Patterns: c.dialect, Exclude: []string{c.pattern}}) {
			got = m.meant
		}
		if got != c.want {
			t.Errorf("with the source %s and the dialect %q, %q is taken for %q, want %q", c.source, c.dialect, c.pattern, got, c.want)
		}
	}
	spec := fsm.FilterSpec{Exclude: []string{"b/tmp/**", "c/tmp/**"}}
	if got := BucketPatternWarnings(spec, []fsm.BucketPair{{Source: "b"}}); len(got) != 1 {
		t.Errorf("BucketPatternWarnings() = %q, want one warning", got)
	}
}

func TestExcludedPathsApplyToTheirBucket(t *testing.T) {
	for _, c := range []struct {
		id, bucket, key string
		want            bool
	}{
		{"j~a", "a", "x*/1", true}, {"j~a", "a", "xy/1", false}, {"j~b", "b", "x*/1", false}, {"j~b", "b", "a/x*/1", false},
		{"j", "a", "a/x*/1", true}, {"j", "a", "x*/1", false},
	} {
		spec := fsm.Spec{ID: c.id, Source: fsm.Side{URL: "s3://" + c.bucket + "/"}}
		spec.Filter = fsm.FilterSpec{ExcludePaths: []string{"a/x*/"}, Patterns: DialectAWS}
		if f, err := CompilePatterns(&spec); err != nil || f.SkipsKey(c.key) != c.want {
			t.Errorf("job %s of bucket %s: SkipsKey(%q) is not %t (%v)", c.id, c.bucket, c.key, c.want, err)
		}
	}
}
