package probe

import (
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/azblob"
	"github.com/bucketbrigade/brigade/transfer/store/bos"
	"github.com/bucketbrigade/brigade/transfer/store/cos"
	"github.com/bucketbrigade/brigade/transfer/store/gs"
	"github.com/bucketbrigade/brigade/transfer/store/kodo"
	"github.com/bucketbrigade/brigade/transfer/store/oss"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
	"github.com/bucketbrigade/brigade/transfer/store/uss"
)

func providers() store.Registry {
	return store.Registry{
		"s3": s3.Provider(), "oss": oss.Provider(), "cos": cos.Provider(), "bos": bos.Provider(),
		"kodo": kodo.Provider(), "uss": uss.Provider(), "gs": gs.Provider(), "azblob": azblob.Provider(),
	}
}
