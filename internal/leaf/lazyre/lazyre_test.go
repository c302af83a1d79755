package lazyre

import (
	"sync"
	"testing"
)

func TestFirstUseCompiles(t *testing.T) {
	r := &Regexp{expr: `a(b+)`} // as New returns it outside tests
	var users sync.WaitGroup
	for range 4 {
		users.Go(func() {
			if got, want := r.ReplaceAllString("cabb", "$1"), "cbb"; got != want {
				t.Errorf("ReplaceAllString() = %q, want %q", got, want)
			}
		})
	}
	users.Wait()
}

func TestATestFindsAnInvalidExpression(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error(`New("(") returned, want a panic`)
		}
	}()
	New("(")
}
