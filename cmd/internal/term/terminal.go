package term

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// Terminals records which of the standard streams are terminals.
type Terminals struct{ In, Out, Err bool }

// SystemTerminals reports which of this process's standard streams are terminals.
func SystemTerminals() Terminals {
	is := func(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
	return Terminals{In: is(os.Stdin), Out: is(os.Stdout), Err: is(os.Stderr)}
}

// Size returns the dimensions of the terminal w. It returns zeros if w is not a terminal or its
// size is unknown.
func Size(w io.Writer) (columns, rows int) {
	f, ok := w.(*os.File)
	if !ok {
		return 0, 0
	}
	columns, rows, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0, 0
	}
	return columns, rows
}

// Interactive reports whether the user can be prompted.
func (a *App) Interactive() bool { return a.Terminals.In && a.Terminals.Err }

// Keyboard returns a reader for the user's answers. This is standard input if that is a terminal,
// and otherwise the controlling terminal, because a pipe holds data and not answers.
func (a *App) Keyboard() (io.ReadCloser, error) {
	switch {
	case a.Terminals.In:
		return io.NopCloser(a.In), nil
	case a.OpenTerminal == nil:
		return nil, errors.New("standard input is not a terminal")
	}
	return a.OpenTerminal()
}

// OpenSystemTerminal opens this process's controlling terminal for reading.
func OpenSystemTerminal() (io.ReadCloser, error) {
	if runtime.GOOS == "windows" {
		return os.Open("CONIN$")
	}
	return os.Open("/dev/tty")
}

// Colored reports whether standard output may use color. See https://no-color.org.
func (a *App) Colored() bool {
	return a.Terminals.Out && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb"
}

// Confirm asks a yes/no question on standard error. Only an answer that starts with "y" or "Y"
// counts as yes. A stop signal, such as Ctrl-C, counts as no.
func (a *App) Confirm(question string) bool {
	ctx, release := a.untilStopSignal()
	defer release()
	yes, _ := a.Ask(ctx, a.In, question)
	return yes
}

// RequireYes asks a question that the command cannot continue without. It returns nil if the answer
// is yes, and refusal if it is no or if the user cannot be prompted. After a stop signal, refusal has
// the exit code Interrupted.
func (a *App) RequireYes(question string, refusal error) error {
	if !a.Interactive() {
		return refusal
	}
	ctx, release := a.untilStopSignal()
	defer release()
	yes, err := a.Ask(ctx, a.In, question)
	switch {
	case err != nil:
		return &exitcode.Error{Code: exitcode.Interrupted, Err: refusal}
	case !yes:
		return refusal
	}
	return nil
}

// Ask is like Confirm for a caller that watches for signals itself. It reads the answer from in, and
// fails only if ctx is canceled.
func (a *App) Ask(ctx context.Context, in io.Reader, question string) (bool, error) {
	_, _ = io.WriteString(a.Err, question+" [y/N] ")
	answer := make(chan bool, 1)
	go func() { answer <- readYes(in) }() // A read from a terminal cannot be canceled, only abandoned.
	select {
	case yes := <-answer:
		return yes, nil
	case <-ctx.Done():
		_, _ = io.WriteString(a.Err, "\n")
		return false, context.Cause(ctx)
	}
}

// untilStopSignal calls NotifyStop, if it is set.
func (a *App) untilStopSignal() (context.Context, context.CancelFunc) {
	if a.NotifyStop == nil {
		return context.WithCancel(context.Background())
	}
	return a.NotifyStop()
}

// readYes reads one line, and reports whether it starts with "y" or "Y".
func readYes(r io.Reader) bool {
	reply, ok := readLine(r)
	return ok && len(reply) > 0 && (reply[0] == 'y' || reply[0] == 'Y')
}

// AwaitYes reads lines until one is "y" or "yes". It returns false if the input ends first.
func AwaitYes(r io.Reader) bool {
	for {
		reply, ok := readLine(r)
		if reply = strings.ToLower(strings.TrimSpace(reply)); !ok || reply == "y" || reply == "yes" {
			return ok
		}
	}
}

// readLine reads one line. It reads a byte at a time, so that it does not consume input meant for
// the next prompt.
func readLine(r io.Reader) (string, bool) {
	var line []byte
	b := make([]byte, 1)
	for len(line) < 1024 {
		n, err := r.Read(b)
		if n == 1 {
			if b[0] == '\n' {
				return string(line), true
			}
			line = append(line, b[0])
		}
		if err != nil {
			return string(line), len(line) > 0
		}
	}
	return string(line), true
}

// AskSecrets prompts for the value of each key. Input is not echoed, even if the user types ahead
// of a prompt.
func (a *App) AskSecrets(keys []string) (map[string]string, error) {
	in, ok := a.In.(*os.File)
	if !ok || !a.Interactive() {
		return nil, exitcode.UsageError(fmt.Errorf("%s: cannot prompt without a terminal; use %s=env:NAME or %s=file:PATH", keys[0], keys[0], keys[0]))
	}
	ctx, release := a.untilStopSignal()
	defer release()
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, exitcode.FatalError(fmt.Errorf("put the terminal in raw mode: %w", err))
	}
	secrets, err := readSecrets(ctx, term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in, a.Err}, ""), keys)
	if exitcode.Of(err) == exitcode.Interrupted {
		_, _ = io.WriteString(a.Err, "\r\n") // The cursor is still after the prompt.
	}
	return secrets, errors.Join(err, term.Restore(int(in.Fd()), before))
}

func readSecrets(ctx context.Context, t *term.Terminal, keys []string) (map[string]string, error) {
	secrets := map[string]string{}
	for _, key := range keys {
		value, err := readPassword(ctx, t, key+": ")
		switch {
		case errors.Is(err, io.EOF), ctx.Err() != nil: // Ctrl-C is also reported as EOF
			return nil, &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted; nothing was changed")}
		case err != nil:
			return nil, exitcode.FatalError(fmt.Errorf("read %s: %w", key, err))
		case value == "":
			return nil, exitcode.UsageError(fmt.Errorf("%s: no value entered; nothing was changed", key))
		}
		secrets[key] = value
	}
	return secrets, nil
}

// readPassword reads a line without echoing it. It abandons the read if ctx is canceled.
func readPassword(ctx context.Context, t *term.Terminal, prompt string) (string, error) {
	type result struct {
		line string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		line, err := t.ReadPassword(prompt)
		done <- result{line, err}
	}()
	select {
	case r := <-done:
		return r.line, r.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// Flush flushes out. It returns err if that is not nil, and otherwise the error from flushing.
func Flush(out *bufio.Writer, err error) error {
	if flushErr := out.Flush(); err == nil {
		err = flushErr
	}
	return err
}

// ProgressEvery is the interval between progress lines when the output is not a terminal.
const ProgressEvery = 10 * time.Second
