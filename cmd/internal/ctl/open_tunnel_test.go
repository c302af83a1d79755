package ctl

import (
	"strings"
	"testing"
)

func TestTunnelHint(t *testing.T) {
	t.Parallel()
	const session = "192.0.2.7 50000 10.0.0.1 22"
	for _, c := range []struct{ session, link, want string }{
		{session, "http://127.0.0.1:7460/open#code", "ssh -L 7460:127.0.0.1:7460 10.0.0.1"},
		{session, "http://[::1]:8000/open#code", "ssh -L 8000:[::1]:8000 10.0.0.1"},
		{session, "https://10.0.0.1:7460/open#code", ""},
		{"", "http://127.0.0.1:7460/open#code", ""},
	} {
		hint := tunnelHint(func(string) string { return c.session }, c.link)
		if _, got, _ := strings.Cut(hint, ": "); got != c.want {
			t.Errorf("tunnelHint(%q, %q) = %q, want the command %q", c.session, c.link, hint, c.want)
		}
	}
}
