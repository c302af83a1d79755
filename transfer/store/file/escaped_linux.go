package file

import "github.com/bucketbrigade/brigade/transfer/store"

// Snapshot implements store.Snapshotter.
func (e escaped) Snapshot(key string, content []byte) (store.Object, bool) {
	path, err := e.resolve("open", key)
	if err != nil {
		return store.Object{}, false
	}
	o, ok := e.disk.Snapshot(path, content)
	o.Key = key
	return o, ok
}
