package transfer

import (
	"cmp"
	"slices"
	"sync"
)

// ActiveObject is an object that is being copied or verified.
type ActiveObject struct {
	Job, Key   string
	Size, Done int64 // in bytes
}

// ActiveObjects holds the objects in flight whose progress is tracked, for a display. The zero value
// is ready to use, and it is safe for concurrent use.
type ActiveObjects struct {
	objects sync.Map // from *objectProgress to ActiveObject, without Done
}

// Largest returns the n largest objects, in descending order of size.
func (a *ActiveObjects) Largest(n int) []ActiveObject {
	// Several tasks can share the parts of one object.
	done := map[ActiveObject]int64{}
	a.objects.Range(func(progress, object any) bool {
		u := progress.(*objectProgress)
		u.mu.Lock()
		defer u.mu.Unlock()
		done[object.(ActiveObject)] += u.worked + u.kept
		return true
	})
	var all []ActiveObject
	for object, bytes := range done {
		object.Done = min(bytes, object.Size)
		all = append(all, object)
	}
	slices.SortFunc(all, func(a, b ActiveObject) int {
		return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Job, b.Job))
	})
	return all[:min(n, len(all))]
}

// trackObject is like trackProgress, but also lists the object in Engine.Active until it ends.
func (t *taskRun) trackObject(key string, size int64) *objectProgress {
	u := t.trackProgress(size)
	if u != nil && t.engine.Active != nil {
		u.active = t.engine.Active
		u.active.objects.Store(u, ActiveObject{Job: t.job.ID, Key: key, Size: size})
	}
	return u
}
