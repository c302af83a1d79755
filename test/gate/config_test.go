//go:build integration && linux

package gate

import (
	"regexp"
	"testing"
)

// HAProxy 3.3 and later refuse to start otherwise (cfg_parse_listen in src/cfgparse-listen.c of
// https://github.com/haproxy/haproxy). Debian's release accepts it.
func TestSectionsHaveTheirOwnNames(t *testing.T) {
	section := regexp.MustCompile(`(?m)^(?:defaults|frontend|backend|listen) (\S+)`)
	seen := map[string]bool{}
	for _, match := range section.FindAllStringSubmatch(readFile(t, shipped(t, "brigade-gate.cfg")), -1) {
		if seen[match[1]] {
			t.Errorf("two sections are called %s, want different names", match[1])
		}
		seen[match[1]] = true
	}
	if len(seen) < 3 {
		t.Errorf("found the sections %v, want at least three", seen)
	}
}
