package ctl

import (
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// nodeCommand matches the name of a command that connects to a node. It omits "node leave", which
// messages advise for another machine.
var nodeCommand = lazyre.New(
	`brigade (ctl ((remote|token|key|snapshot) [a-z]+|destinations release|[a-z]+)|node (invite list|invite|stop|rm))\b`)

// onNode adds the flags that selected the node to the commands that a text advises. Without them, the
// commands could reach another cluster. Much of the advice comes from the node, which cannot know the flags.
func (a *app) onNode(text string) string {
	flags := cmdline.Join(a.node...)
	if flags == "" {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		if !strings.Contains(line, flags) {
			line = nodeCommand.ReplaceAllStringFunc(line, func(name string) string { return name + " " + flags })
		}
		b.WriteString(line)
	}
	return b.String()
}

// errorOnNode is like onNode, for an error. It keeps the exit code and the cause.
func (a *app) errorOnNode(err error) error {
	if err == nil || a.onNode(err.Error()) == err.Error() {
		return err
	}
	exit := exitcode.FatalError(err)
	return &exitcode.Error{Code: exit.Code, Err: rewordedError{exit.Err, a.onNode(exit.Error())}}
}

// rewordedError is an error with another message than its cause.
type rewordedError struct {
	cause error
	text  string
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }
