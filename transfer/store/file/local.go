package file

import "github.com/bucketbrigade/brigade/transfer/store"

var _ store.LocalReader = (*disk)(nil)

// ReadsLocally implements store.LocalReader.
func (d *disk) ReadsLocally() bool { return d.isLocal() }
