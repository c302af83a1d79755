package file

import "github.com/bucketbrigade/brigade/transfer/store"

// ReadSmall implements store.SmallFileReader.
func (e escaped) ReadSmall(key string, content []byte) (o store.Object, attrs store.FileAttrs, ok bool) {
	path, err := e.resolve("open", key)
	if err != nil {
		return o, attrs, false
	}
	o, attrs, ok = e.disk.ReadSmall(path, content)
	o.Key = key
	return o, attrs, ok
}

// FreshStatus implements store.ChangeTracker.
func (e escaped) FreshStatus(key string) (store.FileStatus, error) {
	status, err := e.disk.FreshStatus(e.PathOf(key))
	return status, keyError(err)
}

// IsDelegated implements store.DelegationChecker.
func (e escaped) IsDelegated(key string) bool { return e.disk.IsDelegated(e.PathOf(key)) }
