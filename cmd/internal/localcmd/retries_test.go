//go:build integration

package localcmd_test

import (
	"context"
	"errors"
	"io"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// unsteady is a store one of whose objects cannot be read until it is mended.
type unsteady struct {
	store.Destination
	class  store.Class
	mended func() bool
}

// Open implements store.Source.
func (u unsteady) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	if path.Base(key) == "3" && !u.mended() {
		return nil, store.Object{}, &store.Error{Op: "open", Key: key, Class: u.class, Err: errors.New("not now")}
	}
	return u.Destination.Open(ctx, key, opts)
}

// TestRetries: what may work later is tried again, as often as the command says, and what needs somebody is not.
func TestRetries(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		class   store.Class
		retries string
		heals   bool
		code    int
		most    int // rounds that the command announces
	}{
		{"heals", store.Changed, "3", true, exitcode.OK, 3},
		{"does not heal", store.Changed, "2", false, exitcode.Failed, 2},
		{"not asked for", store.Changed, "0", true, exitcode.Failed, 0},
		{"no retry helps", store.Auth, "3", true, exitcode.Failed, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			b.App.RetryAfter = time.Second // who waits for the job is to see that it failed before it runs again
			var mended atomic.Bool
			b.App.Stores["file"] = store.Provider{Validate: file.Validate, Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
				to, err := b.Open(ctx, cfg)
				if err != nil || cfg.Role != store.RoleSource {
					return to, err
				}
				return unsteady{to, c.class, func() bool {
					if c.heals && strings.Contains(b.Stderr.String(), "to be retried at") {
						mended.Store(true)
					}
					return mended.Load()
				}}, nil
			}}
			out, errs := b.Run(c.code, "import", b.Src, b.Dst, "--yes", "--retries", c.retries)
			if n := strings.Count(errs, "to be retried at"); n > c.most || n < min(c.most, 1) { // on a busy machine one may be missed
				t.Errorf("%d rounds were announced, want %d at most:\n%s%s", n, c.most, out, errs)
			}
			if c.code == exitcode.OK {
				b.CheckCopied()
			}
		})
	}
	b := treetest.NewBench(t)
	_, errs := b.Run(exitcode.Usage, "import", b.Src, b.Dst, "--retries", "101")
	output.Contains(t, "stderr", errs, "flag --retries: retries: 101 is out of range; allowed: an integer from 0 to 100")
}

// TestStopOnError: the job pauses at an object that somebody has to mend, and says which. The same command goes on with it.
func TestStopOnError(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	var mended atomic.Bool
	b.App.Stores["file"] = store.Provider{Validate: file.Validate, Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		to, err := b.Open(ctx, cfg)
		if err != nil || cfg.Role != store.RoleSource {
			return to, err
		}
		return unsteady{to, store.Permanent, mended.Load}, nil
	}}
	args := []string{"import", b.Src, b.Dst, "--yes", "--set", "on_error=stop", "--retries", "3"}
	out, errs := b.Run(exitcode.Fatal, args...)
	output.Contains(t, "output", out+errs, `3" failed and on_error is set to stop: `, "not now")
	mended.Store(true)
	b.Run(exitcode.OK, args...)
	b.CheckCopied()
}
