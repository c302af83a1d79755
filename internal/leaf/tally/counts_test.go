package tally

import (
	"reflect"
	"testing"
)

// TestEveryCounterTakesPart: a counter that is added to the type is summed up and checked like the others.
func TestEveryCounterTakesPart(t *testing.T) {
	for i := range reflect.TypeFor[Counts]().NumField() {
		name := reflect.TypeFor[Counts]().Field(i).Name
		var five, two Counts
		reflect.ValueOf(&five).Elem().Field(i).SetInt(5)
		reflect.ValueOf(&two).Elem().Field(i).SetInt(2)
		for want, got := range map[int64]Counts{7: five.Add(two), 3: five.Sub(two), 0: two.Beyond(five), 1: five.Beyond(two.Add(two)), -3: two.Sub(five).Beyond(Counts{})} {
			if n := reflect.ValueOf(got).Field(i).Int(); n != want {
				t.Errorf("%s: %d, want %d", name, n, want)
			}
		}
		if five.Within(0, 4) || five.Within(6, 9) || !five.Within(0, 5) {
			t.Errorf("%s: not checked against its bounds", name)
		}
	}
}
