package transfer

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestWithheldMetadataIsLost(t *testing.T) {
	withhold := func(o *store.Object) { o.Meta.Unknown = map[string]string{store.UnknownUserMetadata: ""} }
	runMoveTest(t, "by a new copy", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), withhold)
		m.copy()
		if got := record.LossKinds(m.record(moveKey).Lost); !slices.Equal(got, []string{"metadata"}) {
			m.t.Errorf("the copy has lost %q, want only metadata", got)
		}
		m.wantKept("the copy lacks: metadata")
		m.job.Move.AcceptLoss = []string{"metadata"}
		m.copy()
		m.wantMoved()
	})
	runMoveTest(t, "by an earlier copy", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), withhold)
		m.findCopy()
		m.wantKept("the copy lacks: metadata")
	})
	runMoveTest(t, "not by a copy that the server has made", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), withhold)
		m.dst.Set(moveKey, []byte(moveContent), withhold)
		m.copy()
		m.wantMoved()
	})
	runMoveTest(t, "not by a job that omits metadata", func(m *moveBench) {
		m.job.Metadata = false
		m.src.Set(moveKey, []byte(moveContent), withhold)
		m.copy()
		if lost := m.record(moveKey).Lost; len(lost) > 0 {
			m.t.Errorf("the copy has lost %q, want nothing", lost)
		}
	})
}
