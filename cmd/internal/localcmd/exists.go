package localcmd

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var errFound = errors.New("found an entry")

// Exists reports whether a location is an object or, if it ends with a slash, a folder with an entry.
// A lasting error counts as false, because credentials may allow only writes. The job that follows
// reports such an error if it matters.
func Exists(env *cli.Env, location string) (bool, error) {
	stop := process.WatchSignals(context.Background(), env.Signals)
	defer stop.Close()
	j := conf.New("command line")
	j.Type, j.Source.URL = fsm.TypeList, location
	muted := env.With(func(t *term.App) { t.Err = io.Discard })
	at, err := browse.Open(stop.Soft, muted.Jobs(), j, false)
	if err == nil {
		defer func() { _ = at.Close() }() // Nothing was written.
		if path, _, _ := strings.Cut(location, "?"); !strings.HasSuffix(path, "/") {
			return at.IsObject(), nil
		}
		at.Unreadable = func(string, error) {}
		err = at.Objects(stop.Soft, func(*store.Object) error { return errFound })
	}
	switch _, ofStore := errors.AsType[*store.Error](err); {
	case stop.Soft.Err() != nil:
		return false, exitcode.Reported(exitcode.Interrupted)
	case ofStore && store.Retryable(err):
		return false, exitcode.FatalError(err)
	}
	return errors.Is(err, errFound), nil
}
