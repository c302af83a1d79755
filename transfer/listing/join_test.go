package listing

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// distantServer is a store whose listing ends with err after a delay.
type distantServer struct {
	store.Source
	delay time.Duration
	err   error
}

func (distantServer) Abilities() store.Capabilities { return store.Capabilities{ListsByKeys: true} }

func (s distantServer) List(store.ListOptions) store.Lister { return s }

func (distantServer) Close() error { return nil }

func (s distantServer) Next(ctx context.Context) ([]store.Object, error) {
	select {
	case <-time.After(s.delay):
		return nil, s.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestJoinerStartsBothListingsTogether(t *testing.T) {
	empty := distantServer{delay: time.Second, err: io.EOF}
	broken := distantServer{delay: time.Second, err: &store.Error{Op: "list", Class: store.Permanent, Err: errors.New("broken")}}
	for name, c := range map[string]struct {
		src, dst distantServer
		blamed   string
	}{
		"both respond":           {empty, empty, ""},
		"the destination fails":  {empty, broken, "destination"},
		"both fail":              {broken, broken, "source"},
		"one fails, one is slow": {broken, distantServer{delay: time.Hour, err: io.EOF}, "source"},
	} {
		synctest.Test(t, func(t *testing.T) {
			pager := func(s store.Source) *Pager { return NewPager(request.Plain(s).Source(), store.ListOptions{}) }
			j, began := &Joiner{Src: pager(c.src), Dst: pager(c.dst)}, time.Now()
			defer j.Close()
			blamed := ""
			if _, _, err := j.Next(t.Context()); err != nil {
				blamed, _, _ = strings.Cut(err.Error(), ":")
			}
			if took := time.Since(began); took != time.Second || blamed != c.blamed {
				t.Errorf("%s: Next() took %v and blamed %q, want 1s and %q", name, took, blamed, c.blamed)
			}
		})
	}
}
