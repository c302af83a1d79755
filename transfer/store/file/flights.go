package file

import "sync"

// flights lets one goroutine fill a cache entry while the others that need it wait. All workers reach a
// new directory at the same moment, and on a network file system each would repeat the same round trips.
type flights struct {
	mu      sync.Mutex
	running map[string]chan struct{} // keyed by prefix; closed when the work has ended
}

// join returns a function that the caller must call when it has filled the entry for prefix. If another
// goroutine is filling it, join waits for that and returns nil. The caller then checks the cache again,
// and does the work itself if the other has failed, so that failures do not take turns.
func (f *flights) join(prefix string) (done func()) {
	f.mu.Lock()
	if ended, ok := f.running[prefix]; ok {
		f.mu.Unlock()
		<-ended
		return nil
	}
	defer f.mu.Unlock()
	if f.running == nil {
		f.running = map[string]chan struct{}{}
	}
	ended := make(chan struct{})
	f.running[prefix] = ended
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.running, prefix)
		close(ended)
	}
}
