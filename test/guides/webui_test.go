//go:build integration && linux

package guides_test

import "testing"

func TestWebUI(t *testing.T) {
	r := newReader(t, "web-ui.md")
	r.startNode()
	r.follow(
		step{command: "ctl open", after: r.prints("http://" + r.ports.Addr())},
		step{command: "ssh -L", skip: "it opens a session on another machine"},
	)
}
