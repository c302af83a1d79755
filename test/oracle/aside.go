package oracle

import (
	"bytes"
	"strings"
)

// Aside is what is known of a job that saves what it deletes or overwrites.
type Aside struct {
	Folder  string          // of the destination; each pass has its own in it
	Meddled map[string]bool // keys that somebody else changed at the destination after the pass began
}

// split parts what was saved from the rest. Temporary files are of the rest, wherever they are.
func (a *Aside) split(all Shelf) (rest Shelf, saved map[string]Object) {
	rest, saved = Shelf{Objects: map[string]Object{}, Uploads: all.Uploads}, map[string]Object{}
	for key, o := range all.Objects {
		if strings.HasPrefix(key, a.Folder) && !strings.Contains(key, ".brigade-") {
			saved[key] = o
		} else {
			rest.Objects[key] = o
		}
	}
	return rest, saved
}

// aside holds the saved objects against what is gone, and hides them from the other promises.
func (j *judge) aside() {
	if j.Aside == nil {
		return
	}
	rest := *j.Pass
	var before, after map[string]Object
	rest.Before, before = j.Aside.split(j.Before)
	rest.After, after = j.Aside.split(j.After)
	j.Pass = &rest
	for key, was := range before {
		if now, ok := after[key]; !ok || !bytes.Equal(now.Data, was.Data) {
			j.breach(Saves, key, "was saved, and is gone or changed")
		}
	}
	type version struct{ key, data string }
	there := map[version]bool{}
	for name, o := range after {
		_, key, _ := strings.Cut(strings.TrimPrefix(name, j.Aside.Folder), "/")
		there[version{key, string(o.Data)}] = true
	}
	for key, o := range j.After.Objects {
		there[version{key, string(o.Data)}] = true
	}
	for key, was := range j.Before.Objects {
		if !there[version{key, string(was.Data)}] && !j.Aside.Meddled[key] && !strings.Contains(key, ".brigade-") {
			j.breach(Saves, key, "was deleted or overwritten, and is not saved")
		}
	}
}
