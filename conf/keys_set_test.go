package conf

import (
	"slices"
	"strings"
	"testing"
)

func TestSetPairs(t *testing.T) {
	j, err := Parse("job", []byte("set: {metadata: {B: '1, 2', a: x=y}, tags: [B=]}"))
	if err == nil {
		err = j.Assign("set.metadata.A=3")
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, want := slices.Concat(j.Set.Metadata, j.Set.Tags), []string{"a=3", "b=1, 2", "B="}; !slices.Equal(got, want) {
		t.Errorf("metadata and tags = %q, want %q", got, want)
	}
}

func TestInvalidRequestedValues(t *testing.T) {
	for text, want := range map[string]string{
		`set: {cache_control: "a\r\nb: c"}`:                      "control character",
		"set: {content_type: " + strings.Repeat("a", 1025) + "}": "longer",
		"set: {expires: soon}":                                   "not a valid time",
		"set: {metadata: {MTime: 1}}":                            "cannot be set",
		"set: {metadata: {a b: 1}}":                              "header name",
		"set: {tags: [a]}":                                       `no "="`,
		"set: {tags: {a: [1]}}":                                  "single value",
		"object_lock: {mode: compliance}":                        "requires",
		"object_lock: {retain_until: 2030-01-01}":                "requires",
		"object_lock: {retain_until: 2260-01-01}":                "100 years",
		"object_lock: {legal_hold: true}\ncompare: missing":      "unlocked",
		"set: {tags: [a=b]}\nversions: all":                      "history",
	} {
		j, err := Parse("job", []byte("source: {url: a}\ndestination: {url: b}\n"+text))
		if err == nil {
			err = j.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("job with %.60q: error = %v, want one with %q", text, err, want)
		}
	}
}
