package job

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// checkedServer is a store whose check returns err after a delay.
type checkedServer struct {
	store.Destination
	delay  time.Duration
	err    error
	closed *atomic.Int32
}

func (s checkedServer) Check(ctx context.Context) (time.Time, error) {
	select {
	case <-time.After(s.delay):
		return time.Time{}, s.err
	case <-ctx.Done():
		return time.Time{}, ctx.Err()
	}
}

func (checkedServer) Abilities() store.Capabilities { return store.Capabilities{Scheme: "s3"} }

func (s checkedServer) Close() error {
	s.closed.Add(1)
	return nil
}

func TestOpenSidesChecksServersTogether(t *testing.T) {
	good := checkedServer{delay: time.Second}
	bad := checkedServer{delay: time.Second, err: &store.Error{Op: "check", Class: store.Permanent, Err: errors.New("broken")}}
	for name, c := range map[string]struct {
		src, dst checkedServer
		blamed   string
	}{
		"both work":              {good, good, ""},
		"the source fails":       {bad, checkedServer{}, "source"},
		"the destination fails":  {good, bad, "destination"},
		"both fail":              {bad, checkedServer{err: bad.err}, "source"},
		"one fails, one is slow": {bad, checkedServer{delay: time.Hour}, "source"},
	} {
		synctest.Test(t, func(t *testing.T) {
			closed := new(atomic.Int32)
			c.src.closed, c.dst.closed = closed, closed
			provider := store.Provider{Validate: func(store.Location) error { return nil }}
			provider.Open = func(_ context.Context, cfg store.Config) (store.Destination, error) {
				if cfg.Role == store.RoleSource {
					return c.src, nil
				}
				return c.dst, nil
			}
			env := &Env{Stores: store.Registry{"s3": provider}}
			side := func(role store.Role) *Side {
				return &Side{Role: role, At: store.Location{Scheme: "s3", Bucket: "bucket"}}
			}
			began, blamed := time.Now(), ""
			open, err := env.OpenSides(t.Context(), Sides{Source: side(store.RoleSource), Destination: side(store.RoleDestination)}, "", 1)
			if err != nil {
				blamed, _, _ = strings.Cut(err.Error(), " ")
			}
			open.Close()
			if took := time.Since(began); took != time.Second || blamed != c.blamed || closed.Load() != 2 {
				t.Errorf("%s: OpenSides() = %v after %v and %d stores were closed, want 1s, 2 and an error only about %q",
					name, err, took, closed.Load(), c.blamed)
			}
		})
	}
}
