package fsm

import (
	"bytes"
	"slices"
	"testing"
)

func TestCheckpointsLastAsLongAsTheirUpload(t *testing.T) {
	b, epoch := uploading(t)
	b.must(RaiseLevel{Level: 1}, shareOf(epoch, 50, 100))
	helper := b.shares()[0].Task
	own := CheckpointUpload{Task: 2, Epoch: epoch, Key: []byte("c"), ID: "i", Checkpoint: &Checkpoint{*segment('x', 1), 10}}
	shared := CheckpointUpload{Task: helper, Epoch: b.lease(helper), Key: own.Key, ID: "i", Checkpoint: &Checkpoint{*segment('y', 2), 20}}
	uses := func(c CheckpointUpload) (n int) {
		b.m.Read(func(s *State) {
			n = len(slices.DeleteFunc(slices.Collect(s.Segments()), func(seg Segment) bool { return !bytes.Equal(seg.Name, c.Checkpoint.Segment.Name) }))
		})
		return n
	}
	for _, c := range []CheckpointUpload{own, shared} {
		stale, other, malformed := c, c, c
		stale.Epoch, other.ID, malformed.Checkpoint = c.Epoch+1, "earlier", &Checkpoint{}
		b.refuses(stale, ErrStaleEpoch)
		b.refuses(other, ErrInvalid)
		b.refuses(malformed, ErrInvalid)
		b.must(c, c)
	}
	b.must(SplitTask{Task: helper, Epoch: shared.Epoch, AtLine: 75})
	if uses(own) != 1 || uses(shared) != 1 {
		t.Errorf("the owner's is used %d times, the helper's %d times", uses(own), uses(shared))
	}
	b.must(CloseUpload{Task: 2, Epoch: epoch, Key: own.Key})
	if uses(own)+uses(shared) != 0 {
		t.Error("a checkpoint outlives its upload")
	}
}
