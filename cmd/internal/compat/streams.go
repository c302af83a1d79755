package compat

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// This file turns the lines that read standard input into rcat, and those that write standard output into
// cat. While it is translated, a line of rcat has the places of "cp - DST", so that flags find an upload.

// stdio is the location that stands for standard input or output.
const stdio = "-"

var errStreamReplaces = errors.New("a stream always replaces an existing object; " +
	"to keep that object, write the input to a file, and copy the file with the same flags")

// isPipedStdin reports whether a path names standard input, and that is a pipe. A redirected file can be
// copied like any other.
func isPipedStdin(place string) bool {
	if place != "/dev/stdin" {
		return false
	}
	info, err := os.Stat(place)
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// misusesStdio reports whether a command that has no streams is given one.
func (l *line) misusesStdio() bool {
	transfers := slices.Contains([]string{"copy", "sync", "move", "moveto"}, l.verb)
	return transfers && !l.hasUnknown && slices.Contains(l.places, stdio)
}

func (l *line) acceptsStdio() bool { return l.verb == "cp" || l.verb == "copyto" }

func (l *line) readsStdin() bool { return l.reference.Name() == "rcat" }

func (l *line) writesStdout() bool {
	return l.acceptsStdio() && len(l.places) == 2 && l.places[1] == stdio
}

// findStdin makes the flags of rcat apply to a line whose source is standard input.
func (l *line) findStdin(args []string) {
	if !l.acceptsStdio() {
		if l.readsStdin() {
			l.places = []string{stdio}
		}
		return
	}
	// Only a parser can distinguish "-" as a location from "-" as the value of a flag.
	trial := newLine(l.root, l.Env)
	trial.verb, trial.tool, trial.reference = l.verb, l.tool, l.lookup("rcat")
	_ = trial.parse(args) // The real parse reports any error.
	if len(trial.places) == 0 || trial.places[0] != stdio && !isPipedStdin(trial.places[0]) {
		return
	}
	if i := slices.Index(args, trial.places[0]); i == 0 || !l.takesValue(args[i-1]) {
		l.reference, l.changed = trial.reference, true
	}
}

// fromStdin returns the command for a line that reads standard input.
func (l *line) fromStdin() (string, error) {
	switch {
	case len(l.places) != 2:
		return "", fmt.Errorf("a stream needs 1 destination, got %d", len(l.places)-1)
	case l.places[1] == stdio:
		return "", errors.New("a stream needs an object or a file as its destination")
	case l.tool == MC && l.startsWithAlias(l.places[1]):
		return "", errors.New("the alias is not a remote; define a remote for it, or start a local path with ./")
	case l.compare == "missing":
		return "", errStreamReplaces
	}
	if l.tool&(Rclone|AWS) != 0 && !isLocal(l.places[1]) {
		l.setDefault("preserve.media_types=" + l.tool.dialect())
	}
	l.places, l.compare = l.places[1:], ""
	return "rcat", nil
}

// startsWithAlias reports whether mc would take a local path for a location on a server. A stream that
// went to a file by mistake could not be sent again.
func (l *line) startsWithAlias(place string) bool {
	name, _, _ := strings.Cut(place, "/")
	return l.isAlias(name) || l.Getenv("MC_HOST_"+name) != ""
}

// toStdout returns the command for a line that writes standard output.
func (l *line) toStdout() (string, error) {
	if l.has("recursive") {
		return "", errors.New("only a single object can be written to standard output")
	}
	l.places, l.compare, l.changed = l.places[:1], "", true
	l.drop("verbose", "yes")
	return "cat", nil
}
