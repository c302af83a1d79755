package logging

import (
	"log/slog"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
)

// hideFollower replaces the ID of a follower, which users cannot look up, with the ID of the job
// that they submitted.
func hideFollower(a slog.Attr) slog.Attr {
	if a.Key != "job" || !strings.HasSuffix(a.Value.String(), fsm.FollowerID("")) {
		return a
	}
	root, _, _ := strings.Cut(a.Value.String(), fsm.ChildSeparator)
	return slog.String(a.Key, root)
}
