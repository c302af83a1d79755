package oracle

import (
	"bytes"
	"cmp"
	"strings"
)

// Aside describes a job that saves the objects it deletes or overwrites.
type Aside struct {
	Folder  string          // the backup directory, or "" if the job has none
	Trash   string          // the trash directory, or "" if deleted objects go to Folder
	Meddled map[string]bool // destination keys that another client changed after the pass began
}

func inFolder(key, folder string) bool { return folder != "" && strings.HasPrefix(key, folder) }

// hasSaved reports whether any pass saved this content for key under folder.
func hasSaved(saved map[string]Object, folder, key string, data []byte) bool {
	for name, o := range saved {
		_, original, _ := strings.Cut(strings.TrimPrefix(name, folder), "/")
		if inFolder(name, folder) && original == key && bytes.Equal(o.Data, data) {
			return true
		}
	}
	return false
}

// split separates the saved objects from the rest. Temporary files never count as saved.
func (a *Aside) split(all Shelf) (rest Shelf, saved map[string]Object) {
	rest, saved = Shelf{Objects: map[string]Object{}, Uploads: all.Uploads, Dirs: all.Dirs}, map[string]Object{}
	for key, o := range all.Objects {
		if (inFolder(key, a.Folder) || inFolder(key, a.Trash)) && !isTemporary(key) {
			saved[key] = o
		} else {
			rest.Objects[key] = o
		}
	}
	return rest, saved
}

// aside checks that deleted and overwritten objects were saved. It then hides the saved objects
// from the other checks.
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
			j.breach(Saves, key, "was saved earlier and is now missing or modified")
		}
	}
	for key, was := range j.Before.Objects {
		now, exists := j.After.Objects[key]
		folder := j.Aside.Folder
		if !exists && j.Deletes != nil && !j.Tampered[key] { // A fault may remove what the job has overwritten.
			folder = cmp.Or(j.Aside.Trash, folder)
		}
		switch {
		case folder == "" || exists && bytes.Equal(now.Data, was.Data) || j.Aside.Meddled[key] || isTemporary(key):
		case !hasSaved(after, folder, key, was.Data):
			j.breach(Saves, key, "was deleted or overwritten without being saved in %s", folder)
		}
	}
}
