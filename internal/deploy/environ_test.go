package deploy

import (
	"strings"
	"testing"
)

func TestRestartEnviron(t *testing.T) {
	const node = "AWS_ACCESS_KEY_ID=a\x00AWS_REGION=r\x00AWS_SESSION_TOKEN=t\x00BRIGADE_NAME=n\x00NOTIFY_SOCKET=s\x00"
	for _, c := range []struct{ shell, want, changed string }{
		{"TERM=x", "TERM=x AWS_ACCESS_KEY_ID=a AWS_REGION=r AWS_SESSION_TOKEN=t", ""},
		{"AWS_ACCESS_KEY_ID=a AWS_REGION=", "AWS_ACCESS_KEY_ID=a AWS_REGION= AWS_SESSION_TOKEN=t", ""},
		{"AWS_ACCESS_KEY_ID=b", "AWS_ACCESS_KEY_ID=b AWS_REGION=r", "AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN"},
		{"AWS_PROFILE=p", "AWS_PROFILE=p AWS_REGION=r", "AWS_ACCESS_KEY_ID, AWS_PROFILE, AWS_SESSION_TOKEN"},
	} {
		environ, note := (&host{shell: answers(node)}).restartEnviron(t.Context(), strings.Fields(c.shell))
		_, changed, _ := strings.Cut(note, ": ")
		if got := strings.Join(environ, " "); got != c.want || changed != c.changed {
			t.Errorf("restartEnviron(%q) = %q, %q; want %q and the names %q", c.shell, got, note, c.want, c.changed)
		}
	}
}

func TestRestartEnvironOfUnreadableNode(t *testing.T) {
	h := &host{shell: localShell{}, layout: layout{data: t.TempDir()}}
	if environ, note := h.restartEnviron(t.Context(), []string{"A=b"}); len(environ) != 1 || !strings.Contains(note, "this shell's") {
		t.Errorf("restartEnviron() = %q, %q; want the shell's environment and a note", environ, note)
	}
}
