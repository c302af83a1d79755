package history

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestRaiseCurrentLock(t *testing.T) {
	type result struct {
		changes int
		met     bool
	}
	set := result{1, true}
	shared := theDst.has("a")
	sceneRows{
		{"hold", theSrc.held, set},
		{"already held", given(theSrc.held, theDst.held), result{met: true}},
		{"retention", theSrc.governance(2200), set},
		{"longer compliance", given(theSrc.compliance(2300), theDst.compliance(2200)), set},
		{"stricter but shorter", given(theSrc.compliance(2200), theDst.governance(2300)), result{}},
		{"longer but weaker", given(theSrc.governance(2300), theDst.compliance(2200)), result{}},
		{"the date has passed", theSrc.governance(2001), store.Misconfigured},
		{"set despite an error", given(theSrc.governance(2200), lockFails(errInScene)), set},
		{"rejected", given(theSrc.governance(2200), lockFails(errInScene), lockIsFrozen), errInScene},
		{"replaced by another client", given(theSrc.held, theDst.has("x")), store.Precondition},
	}.check(t, shared, func(s *scene) any {
		l, err := ReadCurrentLock(s.ctx, s.Requests, s.Stores.Destination, s.key, "a")
		if err != nil {
			return err
		}
		requested := s.sides[theSrc].lock
		err = l.Raise(s.ctx, requested)
		return valueOr(result{s.sides[theDst].lockChanges, l.Lacks(requested) == ""}, err)
	})
}
