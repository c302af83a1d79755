package page

import "testing"

func TestIsSameOrigin(t *testing.T) {
	for name, c := range map[string]struct {
		origin, fetchSite, host string
		overTLS, want           bool
	}{
		"same page":          {"https://NODE:1", "same-origin", "node:1", true, true},
		"without TLS":        {"http://node:1", "same-origin", "node:1", false, true},
		"behind a proxy":     {"https://node", "same-origin", "node", false, true},
		"older browser":      {"https://node:1", "", "node:1", true, true},
		"invalid origin":     {"://", "", "node:1", false, false},
		"no origin or host":  {"", "", "", false, false},
		"null origin":        {"null", "", "node:1", false, false},
		"other port":         {"https://node:2", "", "node:1", true, false},
		"unencrypted page":   {"http://node:1", "", "node:1", true, false},
		"only the same site": {"https://node:1", "same-site", "node:1", true, false},
	} {
		if got := isSameOrigin(c.origin, c.fetchSite, c.host, c.overTLS); got != c.want {
			t.Errorf("%s: isSameOrigin() = %t, want %t", name, got, c.want)
		}
	}
}

func TestIsLocalPath(t *testing.T) {
	for target, want := range map[string]bool{
		"/": true, "/jobs?a=//b": true,
		"": false, "https://other/": false, "//other": false, `/\host`: false, "/\t/other": false, "/\n/other": false, "/\r/other": false,
	} {
		if got := isLocalPath(target); got != want {
			t.Errorf("isLocalPath(%q) = %t, want %t", target, got, want)
		}
	}
}
