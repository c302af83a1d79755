package job

import (
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestEngineGetsAllThatIsPreserved: each field of what a job preserves says something to the engine. Metadata has a field of
// its own in the engine's job, and ObjectLock is part of its Histories.
func TestEngineGetsAllThatIsPreserved(t *testing.T) {
	nothing := preserveOf(fsm.Preserve{})
	kind := reflect.TypeFor[fsm.Preserve]()
	for i := range kind.NumField() {
		var p fsm.Preserve
		switch f := reflect.ValueOf(&p).Elem().Field(i); f.Kind() {
		case reflect.Bool:
			f.SetBool(true)
		case reflect.String:
			f.SetString("always")
		default:
			t.Fatalf("%s is of a kind that this test does not know", kind.Field(i).Name)
		}
		if name := kind.Field(i).Name; preserveOf(p) == nothing && name != "Metadata" && name != "ObjectLock" {
			t.Errorf("%s is stored and shown, and the engine does not get it", name)
		}
	}
}
