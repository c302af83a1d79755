package job

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// fill gives every scalar, slice and pointer in v a value that JSON does not omit.
func fill(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanFloat():
		v.SetFloat(1)
	}
}

// A key that is not described would be lost on its way to a node, and a stored field that is no key would be refused there.
func TestDescriptionHasExactlyTheKeys(t *testing.T) {
	var spec fsm.Spec
	fill(reflect.ValueOf(&spec).Elem())
	spec.Source.Sealed = map[string][]byte{FieldAccessKey: {1}, FieldSecretKey: {2}, FieldSessionToken: {3}, FieldCustomerKey: {4}}
	spec.Destination.Sealed = spec.Source.Sealed
	doc, err := json.Marshal(Describe(spec))
	if err != nil {
		t.Fatal(err)
	}
	described := map[string]string{"watch": "", "preset": ""} // only shorthands for other keys
	Flatten(described, "", doc)
	if diff := cmp.Diff(slices.Sorted(slices.Values(conf.Keys())), slices.Sorted(maps.Keys(described))); diff != "" {
		t.Errorf("-keys of job files +described:\n%s", diff)
	}
}
