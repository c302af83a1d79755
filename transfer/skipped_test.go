package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestWhatIsNoObjectByNowIsLeftOut: what a listing of now would leave out is no failure, wherever between listing and reading it is noticed. What a
// destination refuses is one.
func TestWhatIsNoObjectByNowIsLeftOut(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	for _, key := range []string{"kept", "signs in", "socket", "taken"} {
		src.Set(key, []byte(key))
	}
	refused := func(why error) error { return &store.Error{Op: "open", Class: store.Permanent, Err: why} }
	src.Fail(memstore.Fault{Op: "open", Key: "signs in", Err: refused(store.ErrSignIn), Times: -1})
	src.Fail(memstore.Fault{Op: "open", Key: "socket", Err: refused(store.NoObject("socket")), Times: -1})
	dst.Fail(memstore.Fault{Op: "put", Key: "taken", Err: refused(store.ErrOwnState), Times: -1})
	b := newBench(t, src, dst)
	b.pass()
	if c := b.totals; c.Copied != 1 || c.Filtered != 2 || c.Failed != 1 {
		t.Errorf("totals = %+v, want 1 copied, 2 filtered and 1 failed", c)
	}
	for key, want := range map[string]struct {
		outcome record.Outcome
		reason  string
	}{"signs in": {record.Filtered, store.SignIn}, "socket": {record.Filtered, "socket"}, "taken": {record.Failed, `open: ` + store.ErrOwnState.Error()}} {
		if r := b.record(key); r.Outcome != want.outcome || r.Reason != want.reason {
			t.Errorf("record of %q = %+v, want outcome %v and reason %q", key, r, want.outcome, want.reason)
		}
	}
}
