package term

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"golang.org/x/term"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestSecretsAreAskedFor types two secrets and nothing, and interrupts.
func TestSecretsAreAskedFor(t *testing.T) {
	ask := func(typed string) (secrets map[string]string, shown string, err error) {
		var out bytes.Buffer
		secrets, err = readSecrets(t.Context(), term.NewTerminal(struct {
			io.Reader
			io.Writer
		}{strings.NewReader(typed), &out}, ""), []string{"source.access_key", "source.secret_key"})
		return secrets, out.String(), err
	}
	secrets, shown, err := ask("first\rsecond with spaces\r")
	if err != nil || secrets["source.access_key"] != "first" || secrets["source.secret_key"] != "second with spaces" {
		t.Errorf("ask() = %d secrets, %v; want the access key and secret key as typed", len(secrets), err)
	}
	output.Contains(t, "the terminal", shown, "source.access_key: ", "source.secret_key: ")
	if strings.Contains(shown, "first") || strings.Contains(shown, "second") {
		t.Error("what is typed shows")
	}
	for typed, want := range map[string]int{"first\r\r": exitcode.Usage, "first\r\x03": exitcode.Interrupted, "first\r": exitcode.Interrupted} {
		var exit *exitcode.Error
		if _, _, err := ask(typed); !errors.As(err, &exit) || exit.Code != want {
			t.Errorf("ask(%q) error = %v, want exit code %d", typed, err, want)
		}
	}
}

func TestColorOnlyOnTerminals(t *testing.T) {
	for _, tc := range []struct {
		terminal bool
		env      map[string]string
		want     bool
	}{
		{true, nil, true}, {false, nil, false}, {true, map[string]string{"NO_COLOR": "1"}, false}, {true, map[string]string{"TERM": "dumb"}, false},
	} {
		a := &App{Terminals: Terminals{Out: tc.terminal}, Getenv: func(k string) string { return tc.env[k] }}
		if got := a.Colored(); got != tc.want {
			t.Errorf("terminal %v, environment %v: got %v", tc.terminal, tc.env, got)
		}
	}
}

// silentKeyboard returns a keyboard on which the user types nothing. Each read first calls onRead.
func silentKeyboard(t *testing.T, onRead func()) io.Reader {
	return readerFunc(func([]byte) (int, error) {
		onRead()
		<-t.Context().Done()
		return 0, io.ErrClosedPipe
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestSignalEndsAQuestion(t *testing.T) {
	ctx, sendSignal := context.WithCancel(t.Context())
	defer sendSignal()
	a := &App{
		In: silentKeyboard(t, sendSignal), Err: io.Discard,
		NotifyStop: func() (context.Context, context.CancelFunc) { return context.WithCancel(ctx) },
	}
	if a.Confirm("Retry?") {
		t.Error("Confirm() = true after a signal, want false")
	}
}

func TestRequireYes(t *testing.T) {
	for name, c := range map[string]struct {
		terminal bool
		answer   string // "" for a stop signal
		want     int
	}{
		"yes":             {terminal: true, answer: "y\n", want: exitcode.OK},
		"no":              {terminal: true, answer: "n\n", want: exitcode.Usage},
		"a signal":        {terminal: true, want: exitcode.Interrupted},
		"yes from a pipe": {answer: "y\n", want: exitcode.Usage},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, sendSignal := context.WithCancel(t.Context())
			defer sendSignal()
			a := &App{
				In: io.MultiReader(strings.NewReader(c.answer), silentKeyboard(t, sendSignal)), Err: io.Discard,
				Terminals:  Terminals{In: c.terminal, Err: true},
				NotifyStop: func() (context.Context, context.CancelFunc) { return context.WithCancel(ctx) },
			}
			err := a.RequireYes("Lock them?", exitcode.UsageError(errors.New("not confirmed")))
			if got := exitcode.Of(err); got != c.want {
				t.Errorf("RequireYes() = %v with exit code %d, want %d", err, got, c.want)
			}
		})
	}
}

func TestSignalEndsAPromptForASecret(t *testing.T) {
	ctx, sendSignal := context.WithCancel(t.Context())
	defer sendSignal()
	screen := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{silentKeyboard(t, sendSignal), io.Discard}, "")
	_, err := readSecrets(ctx, screen, []string{"secret_key"})
	if exit, ok := errors.AsType[*exitcode.Error](err); !ok || exit.Code != exitcode.Interrupted {
		t.Errorf("readSecrets() = %v after a signal, want exit code %d", err, exitcode.Interrupted)
	}
}
