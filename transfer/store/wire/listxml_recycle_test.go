package wire

import (
	"strings"
	"testing"
)

func TestRecycledPageLeavesNothingInTheNext(t *testing.T) {
	parse := func(fields string) *Page {
		entries := strings.Repeat("<Contents>"+fields+"</Contents>", usualPage)
		page, err := ParseListing([]byte("<ListBucketResult>" + entries + "</ListBucketResult>"))
		if err != nil || len(page.Entries) != usualPage {
			t.Fatalf("ParseListing() = %v, %v, want %d entries", page, err, usualPage)
		}
		return page
	}
	a, b := strings.Repeat("a", usualEntry), strings.Repeat("b", usualEntry)
	first := parse("<Key>" + a + "</Key><ETag>old</ETag>")
	kept := first.Entries[0].Key
	first.recycle()
	for i, e := range parse("<Key>" + b + "</Key>").Entries {
		if want := (Entry{Key: b}); e != want {
			t.Fatalf("entry %d of the next page = %+v, want %+v", i, e, want)
		}
	}
	if kept != a {
		t.Errorf("a key of the recycled page became %q, want %q", kept, a)
	}
}
