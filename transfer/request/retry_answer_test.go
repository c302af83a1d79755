package request

import (
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestExpectedResponsesAreNoFailedAttempts(t *testing.T) {
	const probe = ".brigade-d53d556aa4923c899fb42fb522f944a3-0.0.tmp"
	for name, c := range map[string]struct {
		err  store.Error
		want bool
	}{
		"lookup of a new key":  {store.Error{Op: string(OpStat), Class: store.NotFound}, true},
		"vanished object":      {store.Error{Op: "open", Class: store.NotFound}, false},
		"missing feature":      {store.Error{Class: store.Permanent, Err: errors.ErrUnsupported}, true},
		"condition of a probe": {store.Error{Key: probe, Class: store.Precondition}, true},
		"denied probe":         {store.Error{Key: probe, Class: store.Auth}, false},
		"condition of a copy":  {store.Error{Key: "k", Class: store.Precondition}, false},
	} {
		if got := isAnswer(&c.err); got != c.want {
			t.Errorf("isAnswer(%s) = %t, want %t", name, got, c.want)
		}
	}
}
