package fsm

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestStamp(t *testing.T) {
	const now = 77
	pause := PauseJob{Job: "j", At: 1}
	stamped := PauseJob{Job: "j", At: now}
	for _, tc := range []struct{ given, want Command }{
		{pause, stamped},
		{RemoveJob{Job: "j"}, RemoveJob{Job: "j"}},
		{SplitTask{At: []byte("key")}, SplitTask{At: []byte("key")}},
		{Recorded{}, Recorded{Event: Event{At: now}}},
		{Once{Recorded: Recorded{Command: pause}}, Once{Recorded: Recorded{Event: Event{At: now}, Command: stamped}}},
	} {
		if d := cmp.Diff(tc.want, Stamp(tc.given, now)); d != "" {
			t.Errorf("Stamp() mismatch (-want +got):\n%s", d)
		}
	}
}

func TestCommandsUnderALeaseAreWorkerCommands(t *testing.T) {
	for _, c := range everyCommand() {
		v := reflect.ValueOf(c)
		if !v.FieldByName("Epoch").IsValid() {
			continue
		}
		want := []TaskEpoch{{v.FieldByName("Task").Uint(), v.FieldByName("Epoch").Uint()}}
		if work, ok := c.(WorkerCommand); !ok || !slices.Equal(work.Leases(), want) {
			t.Errorf("%T needs a method Leases that returns its task and epoch", c)
		}
	}
}

// A segment that State.Segments misses is swept from the spool while the state still refers to it.
func TestSegmentsCoversEveryField(t *testing.T) {
	var job Job
	var task Task
	var cut Cut
	var destination Destination
	missed := map[string]bool{}
	for _, stored := range []any{&job, &task, &cut, &destination} {
		v := reflect.ValueOf(stored).Elem()
		plantSegments(v, v.Type().Name(), missed)
	}
	if len(missed) == 0 {
		t.Fatal("no field holds a segment")
	}
	maps.DeleteFunc(missed, func(path string, _ bool) bool { // These are set only in requests to workers.
		return strings.HasSuffix(path, ".Filling.Records") || path == "Job.Filled.Records" ||
			strings.HasPrefix(path, "Job.Sharing.") || strings.HasPrefix(path, "Job.BucketRecords.")
	})
	s := newState()
	s.destinations = destinations{&destination}
	s.jobs[job.ID], s.cuts[job.ID] = &job, map[uint64]*Cut{0: &cut}
	s.putTask(&task)
	for seg := range s.Segments() {
		delete(missed, string(seg.Name))
	}
	for path := range missed {
		t.Errorf("State.Segments misses %s", path)
	}
}

// plantSegments sets every Segment that v can hold, names it after its path, and adds the path to planted.
func plantSegments(v reflect.Value, path string, planted map[string]bool) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		plantSegments(v.Elem(), path, planted)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		plantSegments(v.Index(0), path, planted)
	case reflect.Map:
		elem := reflect.New(v.Type().Elem()).Elem()
		plantSegments(elem, path, planted)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), elem)
	case reflect.Struct:
		if seg, ok := v.Addr().Interface().(*Segment); ok {
			seg.Name, planted[path] = []byte(path), true
			return
		}
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				plantSegments(v.Field(i), path+"."+f.Name, planted)
			}
		}
	}
}
