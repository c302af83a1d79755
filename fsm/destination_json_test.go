package fsm

import (
	"encoding/json"
	"errors"
	"testing"
)

// Records of destinations store digests of this JSON, so its bytes must stay the same.
func TestWriterKeepsItsJSON(t *testing.T) {
	const stored = `{"job":"j","inode":"i","left":1,"disowned":true,"protected":2,"brought":3,"filter":"f","moves":true,` +
		`"id":"x","attempted":4,"moving":true,"selection":"s","accounted":5,"wrote":6,"bucket":{},` +
		`"activity":"a","busy_since":7,"activity_index":8,"exempt":["e"],"aliases":["a"],"source_inode":"n",` +
		`"origin":"o","within":"dw==","bound_pass":9,"named":"bg==","source_named":"cw==","relocated":"r",` +
		`"vanished":true,"identities":"aQ=="}`
	var w Writer
	if err := json.Unmarshal([]byte(stored), &w); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(w); err != nil || string(got) != stored {
		t.Errorf("Marshal() = %s, %v; want %s", got, err, stored)
	}
}

func TestLevelsOfEmbeddedFieldsAreFound(t *testing.T) {
	w := Writer{Job: "j"}
	w.BoundPass = 1
	_, err := EncodeAt(5, LoadDestinations{Entries: []LoadedEntry{{Writer: &w}}})
	if level, ok := errors.AsType[*LevelError](err); !ok || *level != (LevelError{"entries.writer.bound_pass", 6, 5}) {
		t.Errorf("EncodeAt(5) = %v, want an error about bound_pass", err)
	}
}
