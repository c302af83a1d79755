package fsm

import (
	"reflect"
	"slices"
	"testing"
)

func TestEveryFieldOfJobHasOneLifetime(t *testing.T) {
	var fields []string
	for field := range reflect.TypeFor[Job]().Fields() {
		fields = append(fields, field.Name)
	}
	declared := slices.Concat(lifetimes[:]...)
	slices.Sort(fields)
	slices.Sort(declared)
	if !slices.Equal(declared, fields) {
		t.Errorf("lifetimes names the fields\n%v\nwant\n%v", declared, fields)
	}
}
