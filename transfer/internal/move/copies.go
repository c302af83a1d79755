package move

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Copies wraps the handler that copies the objects of a move. It holds back the files that are
// still being written. Nothing would be lost without it, but each partial copy would end up as a
// backup.
type Copies struct {
	handler.Handler
	Options *Options
	Filter  *filter.Filter
	Now     func() time.Time // by the source's clock
	Wait    func(context.Context, time.Duration) error
	// Begun reports whether Handle has already been called for a key.
	Begun func(handler.Key) bool
}

// Handle implements handler.Handler.
func (c Copies) Handle(ctx context.Context, k handler.Key) (*handler.Result, error) {
	src, env := k.Source(), k.Env()
	if src == nil {
		return c.Handler.Handle(ctx, k)
	}
	if files, ok := env.Requests().Source().Raw.(store.FileRemover); ok && !c.Begun(k) && c.Filter.KeyReason(src.Key) == "" {
		switch why, err := c.awaitIdle(ctx, env, files, src); {
		case err != nil:
			return nil, err
		case why != "":
			return env.Fail(src, string(store.Changed), why), nil
		}
	}
	result, err := c.Handler.Handle(ctx, k)
	if moved := c.Options.MovedEarlier; err == nil && result.Record.Outcome == record.Vanished && moved != nil && moved(src.Key) {
		result.Record.Outcome, result.Record.Reason = record.Filtered, "already moved"
		result.Counts.Vanished, result.Counts.Filtered = 0, 1
	}
	return result, err
}

// awaitIdle waits until a file has the minimum age. It returns the reason why the file is
// unfinished, or "". It leaves any problem with the file to the copy.
func (c Copies) awaitIdle(ctx context.Context, env handler.Env, files store.FileRemover, src *store.Object) (why string, err error) {
	const open = "a program has the file open for writing"
	was, statErr := env.StatSource(ctx, src)
	switch {
	case statErr != nil || was.Kind != store.KindObject:
		return "", nil //nolint:nilerr // see above
	case files.HasWriter(src.Key):
		return open, nil
	}
	left := c.Options.MinAge - max(0, c.Now().Sub(storedAt(&was)))
	if left <= 0 {
		return "", nil
	}
	if err := c.Wait(ctx, left); err != nil {
		return "", err
	}
	now, statErr := env.StatSource(ctx, src)
	switch {
	case statErr == nil && (now.Size != was.Size || !now.ModTime.Equal(was.ModTime)):
		return "the file is still being written", nil
	case files.HasWriter(src.Key):
		return open, nil
	}
	return "", nil
}
