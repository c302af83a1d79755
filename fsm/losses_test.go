package fsm

import (
	"maps"
	"testing"
)

func (b *bench) wantLost(want map[string]int64) {
	b.tb.Helper()
	if got := b.job("j").Lost; !maps.Equal(got, want) {
		b.tb.Errorf("Lost = %v in pass %d, want %v", got, b.job("j").Pass, want)
	}
}

func TestLossesLastUntilTheLedgerCountsAgain(t *testing.T) {
	b := ledgerBench(t, 3, TypeCopy)
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 1})
	id, lost := b.m.state.lastTask, map[string]int64{"tag": 2, "retention": 1}
	b.must(AdvanceTask{Task: id, Epoch: b.lease(id), Done: true, Counts: Counts{Listed: 2, Copied: 2}, Audit: segment('a', 2), Lost: lost})
	b.endPass()
	b.scanPass('b', Counts{Copied: 2})
	b.wantLost(lost)
	carry := CarryEvidence{Job: "j", Nonce: testNonce, Pass: 2, Audit: *segment('c', 2)}
	b.must(carry) // The ledger could not be read.
	b.wantLost(lost)
	carry.Merge, carry.Merged, carry.Lost = true, segment('m', 2), map[string]int64{"tag": 1}
	b.must(carry)
	b.wantLost(carry.Lost)
}

func TestTurningTagsOnRefreshesUntilAPassSucceeds(t *testing.T) {
	for _, level := range []int{2, 3} {
		b := ledgerBench(t, level, TypeCopy)
		b.scanPass('a', Counts{Copied: 1})
		b.endPass()
		b.must(b.editSpec("j", `{"source":{"url":"a"},"destination":{"url":"b"},"preserve":{"tags":true}}`, EditRest))
		for i, counts := range []Counts{{Failed: 1}, {Skipped: 1, Filtered: 1, Conflicts: 1}, {Skipped: 1}, {Skipped: 1}} {
			b.scanPass('b', counts)
			if got, want := b.job("j").RefreshesProperties, level == 3 && i < 3; got != want {
				t.Errorf("level %d: RefreshesProperties = %t in pass %d, want %t", level, got, i+2, want)
			}
			b.endPass()
		}
	}
}

func TestPreservingHeadersIsDueOnlyWithRefresh(t *testing.T) {
	for preserve, want := range map[string]bool{`"encryption":true`: false, `"encryption":true,"refresh":true`: true} {
		b := ledgerBench(t, 3, TypeCopy)
		b.scanPass('a', Counts{Copied: 1})
		b.endPass()
		b.must(b.editSpec("j", `{"source":{"url":"a"},"destination":{"url":"b"},"preserve":{`+preserve+`}}`, EditRest))
		if got := b.job("j").PropertiesDue; got != want {
			t.Errorf("PropertiesDue = %t after an edit to %s, want %t", got, preserve, want)
		}
	}
}

func TestPreservingACLsIsDueFromItsLevel(t *testing.T) {
	for level, want := range map[int]bool{aclLevel - 1: false, aclLevel: true} {
		b := ledgerBench(t, level, TypeCopy)
		b.scanPass('a', Counts{Copied: 1})
		b.endPass()
		for _, preserve := range []string{`"acl":true`, `"acl":true,"encryption":true`} {
			b.must(b.editSpec("j", `{"source":{"url":"a"},"destination":{"url":"b"},"preserve":{`+preserve+`}}`, EditRest))
			if got := b.job("j").PropertiesDue; got != want {
				t.Errorf("level %d: PropertiesDue = %t after an edit to %s, want %t", level, got, preserve, want)
			}
		}
	}
}

func TestTasksReplaceTheLossesOfTheirObjects(t *testing.T) {
	tags := func(n int64) map[string]int64 { return map[string]int64{"tag": n} }
	b := ledgerBench(t, 4, TypeCopy)
	b.advancePass('a', AdvanceTask{Counts: Counts{Copied: 5}, Lost: tags(5)})
	// Without all of the ledger, the pass cannot know that the fifth object has left the source.
	b.advancePass('b', AdvanceTask{Counts: Counts{Skipped: 4}, Lost: tags(3), Replaced: tags(4), Unread: true})
	b.wantLost(tags(4))
	b.advancePass('c', AdvanceTask{Counts: Counts{Skipped: 4}, Lost: tags(3), Replaced: tags(3)})
	b.wantLost(tags(3))
}
