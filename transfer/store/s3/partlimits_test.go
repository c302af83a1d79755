package s3

import (
	"maps"
	"net/url"
	"testing"
)

func TestPartRulesOfHostsAndOptions(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		endpoint, options string
		want              partRules
	}{
		{"abc.r2.cloudflarestorage.com", "", partRules{0, 10000, true}},
		{"abc.us.r2.cloudflarestorage.com", "", partRules{0, 10000, true}},
		{"abc.r2.cloudflarestorage.com.example.com", "", partRules{0, 10000, false}},
		{"abc.notr2.cloudflarestorage.com", "", partRules{0, 10000, false}},
		{"s3-cn-bj.ufileos.com", "", partRules{8 << 20, 10000, true}},
		{"internal.s3-hk.ufileos.com", "part_size=16MiB", partRules{16 << 20, 10000, true}},
		{"s3.fr-par.scw.cloud", "max_parts=500", partRules{0, 500, false}},
		{"example.com", "part_size=5GiB", partRules{5 << 30, 10000, false}},
		{"swift.example.com", "max_parts=1000&part_size=5242880", partRules{5 << 20, 1000, false}},
	} {
		cfg := fakeConfig(c.endpoint, "")
		options, _ := url.ParseQuery(c.options)
		maps.Copy(cfg.Location.Options, options)
		s, err := open(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		_, _, limit := s.PartLimits()
		if got := (partRules{s.PreferredPartSize(), limit, s.NeedsEqualParts()}); got != c.want {
			t.Errorf("%s with %q has the rules %+v, want %+v", c.endpoint, c.options, got, c.want)
		}
	}
}

func TestInvalidPartOptions(t *testing.T) {
	t.Parallel()
	for name, values := range map[string][]string{
		"part_size": {"4MiB", "8M", "MiB", "17179869185GiB", "0", "-8MiB", "6GiB", "large", "1e30"}, "max_parts": {"0", "-1", "10001", "1k"},
	} {
		for _, value := range values {
			l := fakeConfig("example.com", "").Location
			l.Options.Set(name, value)
			if Validate(l) == nil {
				t.Errorf("Validate(%s=%s) = nil, want an error", name, value)
			}
		}
	}
}
