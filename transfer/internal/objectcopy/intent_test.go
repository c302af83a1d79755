package objectcopy

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestWritesAreAnnounced(t *testing.T) {
	s := newScene(t, theSrc.isFile, theDst.isMissing)
	s.sides[theDst].mem.Fail(memstore.Fault{Op: "put", Times: -1, Err: errInScene})
	announced := map[string]time.Duration{}
	s.NoteWrite = func(o store.Object, within time.Duration) { announced[o.ETag] = within }
	copyObject(s.ctx, s.Env, *s.src, nil)
	etag := hex.EncodeToString([]byte(memstore.Sums([]byte("data")).MD5))
	if announced[etag] != maxWriteDelay {
		t.Errorf("Copy() announced %v, want the ETag %s within %v", announced, etag, maxWriteDelay)
	}
}
