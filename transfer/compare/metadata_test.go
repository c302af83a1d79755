package compare

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

type pairs = map[string]string

func TestHeaderDiffs(t *testing.T) {
	countDiffs := func(src, dst string) int {
		return len(HeaderDiffs(&store.Metadata{ContentType: src}, &store.Metadata{ContentType: dst}))
	}
	for name, c := range map[string]struct {
		src, dst string
		want     int
	}{
		"equal":                    {"text/html", "text/html", 0},
		"different":                {"text/html", "text/plain", 1},
		"missing":                  {"text/html", "", 1},
		"added by the store":       {"", "text/plain", 0},
		"two names of the default": {"binary/octet-stream", "application/octet-stream", 0},
		"case of the charset":      {"text/html;charset=UTF-8", "text/html; charset=utf-8", 0},
	} {
		if got := countDiffs(c.src, c.dst); got != c.want {
			t.Errorf("%s: countDiffs = %v, want %v", name, got, c.want)
		}
	}
}

func TestUserMetadataDiffs(t *testing.T) {
	describe := func(src, dst pairs) string { return strings.Join(UserMetadataDiffs(src, dst), "; ") }
	for name, c := range map[string]struct {
		src, dst pairs
		want     string
	}{
		"equal":     {pairs{"a": "1"}, pairs{"a": "1"}, ""},
		"time":      {pairs{store.MTimeKey: "1"}, nil, ""},
		"added":     {nil, pairs{store.MD5Key: "1", store.MD5HexKey: "1", store.UIDKey: "1", store.GIDKey: "1"}, ""},
		"missing":   {pairs{"a": ""}, nil, `metadata "a" is missing at the destination`},
		"surplus":   {nil, pairs{"a": "1"}, `metadata "a" exists only at the destination`},
		"different": {pairs{"a": "1"}, pairs{"a": ""}, `metadata "a" is "1" at the source, none at the destination`},
	} {
		if got := describe(c.src, c.dst); got != c.want {
			t.Errorf("%s: describe = %v, want %v", name, got, c.want)
		}
	}
}

func TestUnmetPairs(t *testing.T) {
	countUnmet := func(have pairs) int { return len(UnmetPairs("tag", pairs{"a": ""}, have)) }
	for name, c := range map[string]struct {
		have pairs
		want int
	}{
		"met":       {pairs{"a": "", "b": "1"}, 0},
		"missing":   {nil, 1},
		"different": {pairs{"a": "1"}, 1},
	} {
		if got := countUnmet(c.have); got != c.want {
			t.Errorf("%s: countUnmet = %v, want %v", name, got, c.want)
		}
	}
}
