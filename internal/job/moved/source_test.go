package moved

import (
	"cmp"
	"context"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceStore has an object with an MD5 at every key, unless err is set.
type sourceStore struct {
	store.Source
	order        store.Order
	err, openErr error
	declares     bool
}

func (s *sourceStore) Abilities() store.Capabilities { return store.Capabilities{Order: s.order} }
func (s *sourceStore) DeclaresMD5() bool             { return s.declares }

func (s *sourceStore) Stat(context.Context, string) (store.Object, error) {
	return store.Object{Sums: store.Checksums{MD5: "sum"}}, s.err
}

func (s *sourceStore) Open(context.Context, string, store.OpenOptions) (io.ReadCloser, store.Object, error) {
	return nil, store.Object{}, cmp.Or(s.openErr, s.err)
}

func TestRecordStandsInOnlyForAMissingObject(t *testing.T) {
	h := newPast(func(h *past) { h.work.Type = transfer.TypeVerify })
	h.addMove("from/", "to/", record.Record{Key: "d/", At: movedAt})
	h.account(t, "k")
	for name, c := range map[string]struct {
		key                            string
		stat, open, wantStat, wantOpen store.Class
	}{
		"moved":                     {"k", store.NotFound, store.NotFound, "", store.Permanent},
		"moved, on Azurite":         {"k", store.NotFound, store.Precondition, "", store.Permanent},
		"never moved":               {"a", store.NotFound, store.NotFound, store.NotFound, store.NotFound},
		"unreadable":                {"k", store.Permanent, store.Auth, store.Permanent, store.Auth},
		"a directory with entries":  {"d/", store.Permanent, store.Permanent, "", store.Permanent},
		"a directory, in an outage": {"d/", store.Transient, store.Transient, store.Transient, store.Transient},
	} {
		h.source.err, h.source.openErr = &store.Error{Class: c.stat}, &store.Error{Class: c.open}
		_, statErr := h.work.Source.Stat(t.Context(), c.key)
		_, _, openErr := h.work.Source.Open(t.Context(), c.key, store.OpenOptions{})
		if stat, open := store.ClassOf(statErr), store.ClassOf(openErr); stat != c.wantStat || open != c.wantOpen {
			t.Errorf("%s: Stat() = %q and Open() = %q, want %q and %q", name, stat, open, c.wantStat, c.wantOpen)
		}
	}
	for declares, want := range map[bool]string{false: "sum", true: ""} {
		h.source.err, h.source.declares = nil, declares
		if o, _ := h.work.Source.Stat(t.Context(), "k"); o.Sums.MD5 != want {
			t.Errorf("with declared MD5s %t, Stat() has the MD5 %q, want %q", declares, o.Sums.MD5, want)
		}
	}
}
