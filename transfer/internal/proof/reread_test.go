package proof

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestReadBothFindsADifferenceInAnyRange(t *testing.T) {
	const content = "abcdefg"
	for oneStream, ranges := range map[bool]int32{true: 1, false: 3} {
		for at := range len(content) + 1 {
			src, dst := newSide(), newSide()
			src.content, dst.content = content, (content[:at] + "X" + content[min(at+1, 7):])[:7]
			src.Size, dst.Size, src.OneStream = 7, 7, oneStream
			r := newReader(src, dst)
			r.Tuning.MultipartMin, r.Tuning.PartSize = 7, 3
			sum, found, err := r.ReadBoth(t.Context(), &src.Object, &dst.Object)
			switch {
			case err != nil:
				t.Fatal(err)
			case at < len(content):
				if found == nil || found.at != int64(at) {
					t.Errorf("ReadBoth() found %v, want a difference at %d", found, at)
				}
			case found != nil || sum.CRC64NVME == "" || src.reads.Load() != ranges:
				t.Errorf("ReadBoth() = %v, %v after %d reads, want a checksum after %d", sum, found, src.reads.Load(), ranges)
			}
		}
	}
}

func TestIncompleteReadProvesNothing(t *testing.T) {
	changes := func(pinned bool, change func(*store.Object)) func(_, _ *side) {
		return func(src, _ *side) { src.able.Pinned, src.afterListing = pinned, change }
	}
	grow := func(o *store.Object) { o.Size++ }
	for name, c := range map[string]struct {
		change     func(src, dst *side)
		class      store.Class
		fromSource bool
	}{
		"an unchanged file":    {changes(false, nil), "", false},
		"the file has grown":   {changes(false, grow), store.Changed, false},
		"it was rewritten":     {changes(false, func(o *store.Object) { o.ModTime = time.Unix(1, 0) }), store.Changed, false},
		"a conditional read":   {changes(true, grow), "", false},
		"both end early":       {func(src, dst *side) { src.Size, dst.Size = 2, 2 }, store.Changed, true},
		"an unreadable source": {func(src, _ *side) { src.openErr = errUnreadable }, store.Permanent, true},
		"an unreadable copy":   {func(_, dst *side) { dst.openErr = errUnreadable }, store.Permanent, false},
	} {
		src, dst := newSide(), newSide()
		c.change(src, dst)
		r := newReader(src, dst)
		_, _, byBytes := r.ReadBoth(t.Context(), &src.Object, &dst.Object)
		_, _, bySums := r.Prove(t.Context(), &src.Object, &dst.Object)
		for call, err := range map[string]error{"ReadBoth": byBytes, "Prove": bySums} {
			if store.ClassOf(err) != c.class || handler.IsFromSource(err) != c.fromSource {
				t.Errorf("%s: %s() = %v, want class %q, from the source: %t", name, call, err, c.class, c.fromSource)
			}
		}
	}
}
