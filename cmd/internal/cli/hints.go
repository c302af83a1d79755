package cli

import (
	"encoding/base64"
	"strings"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// LocalJobCommand is job.LocalCommand as text.
func LocalJobCommand(verb, id, stateDir string) string {
	return job.LocalCommand(verb, stateDir, id).String()
}

// WhyCommand returns the command that explains one key of a local job. A key that the command would
// take for a flag or an escape, or that is unsafe to print, is passed in base64.
func WhyCommand(id, stateDir, key string) cmdline.Command {
	if display.Printable(key) != key || strings.Contains(key, `\`) || strings.IndexAny(key, "-# ") == 0 || strings.HasSuffix(key, " ") {
		return job.LocalCommand("why", stateDir, id).With("--key-base64", base64.StdEncoding.EncodeToString([]byte(key)))
	}
	return job.LocalCommand("why", stateDir, id, key)
}
