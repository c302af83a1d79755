package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The source has lost an object while its upload waited for the task's next holder.
func TestInheritedUploadOfNoObjectIsAborted(t *testing.T) {
	to := memstore.Multipart{Store: memstore.New()}
	d := newAsideBench(t, to)
	id, err := to.CreateUpload(t.Context(), "gone", store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	d.apply(&Task{ID: 1, Kind: Range, Takeover: true, Uploads: []Upload{{Key: "gone", ID: id}}})
	if left := d.dst.Leftovers(); left != "" {
		t.Errorf("destination leftovers = %q, want none", left)
	}
}

func TestInheritedUploadOfAnObjectThatShrankIsAborted(t *testing.T) {
	to := memstore.Multipart{Store: memstore.New()}
	d := newAsideBench(t, to)
	d.apply(&Task{ID: 1, Kind: Range, Takeover: true, Uploads: []Upload{{Key: "z", ID: to.Begin("z", store.PutOptions{})}}})
	d.has("z", "new")
	if left := d.dst.Leftovers(); left != "" {
		t.Errorf("destination leftovers = %q, want none", left)
	}
}
