package partlimit

import (
	"errors"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestParse(t *testing.T) {
	const part, complete = "upload part", "complete upload"
	for _, c := range []struct {
		op, code, message string
		want              Rejection
	}{
		// The patterns in rejection.go cite the sources of the first two messages. The third is Amazon's.
		{part, "InvalidArgument", "Part number must be an integer between 1 and 1000, inclusive", Rejection{Kind: TooMany, MaxParts: 1000}},
		{complete, "InvalidPart", "All non-trailing parts must have the same length.", Rejection{Kind: Unequal}},
		{complete, "EntityTooSmall", "Your proposed upload is smaller than the minimum allowed size", Rejection{Kind: TooSmall}},
		// The others are invented.
		{"copy part", "InvalidArgument", "PartNumber must be between 1 and 1,024", Rejection{Kind: TooMany, MaxParts: 1024}},
		{part, "InvalidPartNumber", "no", Rejection{Kind: TooMany}},
		{part, "EntityTooLarge", "invalid part size", Rejection{Kind: TooLarge}},
		{complete, "InvalidPart", "invalid part size", Rejection{Kind: WrongSize}},
		{part, "InvalidPartSize", "must be 12MB", Rejection{Kind: WrongSize, Size: 12 << 20}},
		{part, "InvalidRequest", "part size must be 6291456 bytes", Rejection{Kind: WrongSize, Size: 6 << 20}},
		{part, "InvalidRequest", "part size must be 8192 KB", Rejection{Kind: WrongSize}},
		{complete, "EntityTooSmall", "parts must be at least 32 MiB", Rejection{Kind: TooSmall, Size: 32 << 20}},
		{complete, "EntityTooLarge", "the object is too large", Rejection{}},
		{complete, "InvalidPart", "One or more of the specified parts could not be found.", Rejection{}},
		{part, "", "the part size is wrong", Rejection{}},
		{"put", "EntityTooLarge", "too large", Rejection{}},
	} {
		err := &store.Error{Op: c.op, Class: store.Permanent, Status: 400, Code: c.code, Err: errors.New(c.message)}
		if got := Parse(err); got != c.want {
			t.Errorf("Parse(%v) = %+v, want %+v", err, got, c.want)
		}
		err.Class = store.Transient
		if got := Parse(err); got.Kind != None {
			t.Errorf("Parse(%v) = %+v for a transient error, want no rejection", err, got)
		}
	}
}

func TestSearchForASize(t *testing.T) {
	var l Learned
	reject := func(size, want int64) {
		t.Helper()
		l.RejectSize(size, []int64{8, 16, 64})
		if got := l.Size(); got != want {
			t.Errorf("Size() = %d after RejectSize(%d), want %d", got, size, want)
		}
	}
	reject(5, 8)
	reject(16, 8) // a concurrent upload
	reject(8, 64)
	if other, first, again := l.ConfirmSize(5), l.ConfirmSize(64), l.ConfirmSize(64); other || !first || again {
		t.Errorf("ConfirmSize() = %v, %v, %v for 5, 64, 64, want false, true, false", other, first, again)
	}
	reject(64, 64)
}

func TestLowestLimitCounts(t *testing.T) {
	var l Learned
	if first, again, higher := l.LimitParts(10), l.LimitParts(10), l.LimitParts(20); !first || again || higher {
		t.Errorf("LimitParts() = %v, %v, %v for 10, 10, 20, want true, false, false", first, again, higher)
	}
	if low, high := l.MaxParts(5), l.MaxParts(50); low != 5 || high != 10 {
		t.Errorf("MaxParts(5), MaxParts(50) = %d, %d, want 5, 10", low, high)
	}
}
