package term

import (
	"context"
	"io"
	"os"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// App holds the process's streams, environment and signals, so that tests can substitute their own.
type App struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
	// Environ lists the variables of Getenv as NAME=VALUE. It may be nil.
	Environ   func() []string
	Signals   <-chan os.Signal
	Terminals Terminals
	// NotifyStop returns a context that the next stop signal cancels. That signal also arrives in
	// Signals. NotifyStop is nil if the process is shared, as in tests.
	NotifyStop func() (context.Context, context.CancelFunc)
	// OpenTerminal opens the process's controlling terminal for reading. It is nil if the process is
	// shared, as in tests.
	OpenTerminal func() (io.ReadCloser, error)
	// Protect keeps other processes from reading this one's memory. It is nil if the process is
	// shared, as in tests.
	Protect func(coreDumps bool) error
}

// PrintJSON prints document as one line of JSON.
func (a *App) PrintJSON(document any) error {
	return display.NewJSONEncoder(a.Out).Encode(document)
}

// Harden calls Protect, if it is set.
func (a *App) Harden(coreDumps bool) error {
	if a.Protect == nil {
		return nil
	}
	return a.Protect(coreDumps)
}

// DataDir returns the data directory of this machine's node; see process.DataDir.
func (a *App) DataDir(given string) (string, error) { return process.DataDir(a.Getenv, given) }
