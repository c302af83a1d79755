package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// editText lets the user edit a job's configuration in an editor. If the edit fails, the edited
// file is kept.
func (a *app) editText(cmd *cobra.Command, f *clientFlags, id string) error {
	editor, err := a.editor()
	if err != nil {
		return err
	}
	e := &textEdit{app: a, cmd: cmd, flags: f, id: id, editor: editor}
	if err := e.begin(); err != nil {
		return err
	}
	return e.end(e.run())
}

// editor returns the command for the user's editor.
func (a *app) editor() (string, error) {
	for _, name := range []string{"VISUAL", "EDITOR"} {
		if v := strings.TrimSpace(a.Getenv(name)); v != "" {
			return v, nil
		}
	}
	if !a.Interactive() {
		return "", exitcode.UsageError(errors.New("cannot open an editor without a terminal; use --set key=value or -f FILE, or set EDITOR"))
	}
	return "vi", nil
}

// textEdit is one editing session for a job's configuration.
type textEdit struct {
	app    *app
	cmd    *cobra.Command
	flags  *clientFlags
	id     string
	editor string

	before   json.RawMessage // the configuration as it was fetched
	revision string
	original []byte // the file's initial contents
	dir      string // a private temporary directory, because the text may contain secrets
	path     string
}

// begin fetches the configuration and writes it to a temporary file.
func (e *textEdit) begin() error {
	err := e.app.withClient(e.cmd.Context(), e.flags, func(ctx context.Context, c *client.Client) (err error) {
		e.before, e.revision, err = c.Description(ctx, e.id)
		return err
	})
	if err != nil {
		return err
	}
	text, err := conf.FromJSON(e.before, nil)
	if err != nil {
		return exitcode.FatalError(fmt.Errorf("format job as YAML: %w", err))
	}
	e.original = append(fmt.Appendf(nil, editHead, e.id), text...)
	if e.dir, err = os.MkdirTemp("", "brigade-edit-"); err == nil {
		e.path = filepath.Join(e.dir, e.id+".yaml")
		err = os.WriteFile(e.path, e.original, 0o600)
	}
	if err != nil {
		return exitcode.FatalError(fmt.Errorf("write temporary file: %w", err))
	}
	return nil
}

const editHead = `# Job %s. To cancel, close the editor without making changes.
# Leave *** to keep a secret, or replace it with a new value, env:NAME or file:PATH.
# While the job is running, you can change only limits, window, stop_after,
# max_failures, retries, priority and credentials. Pause it to change other keys.
`

// errUnchanged means that the editor was closed without making changes.
var errUnchanged = errors.New("no changes")

// run opens the editor repeatedly until the node accepts the text or the user gives up.
func (e *textEdit) run() error {
	for {
		text, err := e.edit()
		if err != nil {
			return err
		}
		if err = e.send(text); err == nil || hasCode(err, client.CodeOutdated) || !e.app.Interactive() {
			return err
		}
		fmt.Fprintf(e.app.Err, "brigade: %v\n", err)
		if err := e.app.RequireYes("Edit again?", err); err != nil {
			return err
		}
	}
}

// edit runs the editor and returns the edited text.
func (e *textEdit) edit() ([]byte, error) {
	c := exec.CommandContext(e.cmd.Context(), "sh", "-c", e.editor+` "$@"`, e.editor, e.path)
	if runtime.GOOS == "windows" {
		words := strings.Fields(e.editor)
		c = exec.CommandContext(e.cmd.Context(), words[0], append(words[1:], e.path)...)
	}
	if in, ok := e.app.In.(*os.File); ok {
		c.Stdin = in
	}
	c.Stdout, c.Stderr = e.app.Out, e.app.Err
	err := c.Run()
	if e.app.stopped() {
		return nil, &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted")}
	}
	if err != nil {
		return nil, exitcode.FatalError(fmt.Errorf("editor %s: %w", e.editor, err))
	}
	text, err := os.ReadFile(e.path)
	switch {
	case err != nil:
		return nil, exitcode.FatalError(fmt.Errorf("read the edited file: %w", err))
	case bytes.Equal(text, e.original):
		return nil, errUnchanged
	}
	return text, nil
}

// send submits the edited text to the node.
func (e *textEdit) send(text []byte) error {
	j, err := job.ParseEdited(e.path, text, e.before)
	if err != nil {
		return exitcode.UsageError(err)
	}
	edited, err := e.app.describeEdited(e.cmd.Context(), e.app.connectTo(e.cmd.Context(), e.flags), j, e.before, job.ExplicitCredentials)
	if err != nil {
		return err
	}
	return e.app.withClient(e.cmd.Context(), e.flags, func(ctx context.Context, c *client.Client) error {
		done, err := e.app.sendEdit(ctx, e.cmd, c, edited, e.id, e.revision)
		if hasCode(err, client.CodeOutdated) {
			return fmt.Errorf("%w%s", err, e.concurrentChanges(ctx, c))
		}
		if err != nil {
			return err
		}
		return e.app.printEdited(e.cmd, done)
	})
}

// concurrentChanges returns a suffix for an error message that lists the keys that someone else
// changed during the edit.
func (e *textEdit) concurrentChanges(ctx context.Context, c *client.Client) string {
	now, _, err := c.Description(ctx, e.id)
	if err != nil {
		return ""
	}
	var keys []string
	for _, d := range job.Diff(e.before, now) {
		keys = append(keys, d.Key)
	}
	if len(keys) > 0 {
		return "; someone else changed " + strings.Join(keys, ", ")
	}
	return "; someone else replaced the credentials"
}

// end removes the temporary file, unless the edit failed and the file contains changes. In that
// case it adds the file's path to the error.
func (e *textEdit) end(err error) error {
	switch {
	case errors.Is(err, errUnchanged):
		err = e.app.printEdited(e.cmd, &client.Edited{ID: e.id, Changed: []string{}, Revision: e.revision})
	case err != nil:
		if text, readErr := os.ReadFile(e.path); readErr != nil || !bytes.Equal(text, e.original) {
			return &exitcode.Error{Code: exitcode.Of(err),
				Err: fmt.Errorf("%w; your changes are saved in %s: correct the file or compare it with %s, then run %s",
					err, e.path, e.app.command("look", e.id), e.app.command("edit", e.id).With("-f", e.path))}
		}
	}
	return errors.Join(err, os.RemoveAll(e.dir))
}

// stopped reports whether this process received a stop signal while the editor was running. It
// ignores Ctrl-C, which was meant for the editor.
func (a *app) stopped() bool {
	for {
		select {
		case sig := <-a.Signals:
			if sig != os.Interrupt {
				return true
			}
		default:
			return false
		}
	}
}
