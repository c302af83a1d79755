package objectcopy

import (
	"encoding/hex"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxWriteDelay is the time after which a request without a response is assumed to have no effect.
const maxWriteDelay = 15 * time.Minute

// noteIntent announces the ETag or the modification time that the next write is expected to produce.
func (b *metadataBuilder) noteIntent(etag string, modTime time.Time) {
	if b.NoteWrite != nil {
		b.NoteWrite(store.Object{Key: b.key, Size: b.src.Size, ETag: etag, ModTime: modTime}, proof.CopyTime(&b.src)+maxWriteDelay)
	}
}

// noteContent is noteIntent for content whose raw MD5 may be known, although it is not the source's ETag.
func (c *copier) noteContent(md5 string) {
	if c.NoteWrite == nil || c.Options.Destination.Abilities().HasDirectories() {
		return
	}
	if !isMD5(c.src.ETag, md5) {
		c.meta.noteIntent(hex.EncodeToString([]byte(md5)), time.Time{})
	}
}
