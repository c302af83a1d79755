package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFoundObjectTeachesNothing(t *testing.T) {
	s := newScene(t, dstServerIs(sceneServer{}), theSrc.meta("a", "1"), theDst.isMissing)
	s.sides[theDst].mem.Fail(memstore.Fault{Op: "put", Times: 1, Late: true, Err: errorOfClass(store.Transient)})
	if res := copyObject(s.ctx, s.Env, *s.src, nil); !res.Found {
		t.Fatalf("Copy() = %+v, want an object that was found after a lost response", res)
	}
	if n := len(s.Learned.storedProperties.kept); n > 0 {
		t.Errorf("the job has learned %d properties from an object that another client may have written, want 0", n)
	}
}
