package compare

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSameLink(t *testing.T) {
	marked := &store.Metadata{User: map[string]string{store.KindKey: store.KindValueSymlink}}
	object := func(size int64, content string, meta *store.Metadata) *store.Object {
		return &store.Object{Size: size, Meta: meta, Sums: checksum.Sum(checksum.Set{MD5: true}, []byte(content))}
	}
	for name, c := range map[string]struct {
		src, dst *store.Object
		want     bool
	}{
		"equal targets":    {link("a"), link("a"), true},
		"other target":     {link("a"), link("b"), false},
		"uploaded":         {link("a"), object(1, "a", marked), true},
		"downloaded":       {object(1, "a", marked), link("a"), true},
		"other content":    {link("a"), object(1, "b", marked), false},
		"other size":       {link("a"), object(2, "a", marked), false},
		"plain object":     {link("a"), object(1, "a", &store.Metadata{}), false},
		"unknown metadata": {link("a"), object(1, "a", nil), false},
		"no checksum":      {link("a"), &store.Object{Size: 1, Meta: marked}, false},
	} {
		if got := SameLink(c.src, c.dst); got != c.want {
			t.Errorf("%s: SameLink = %v, want %v", name, got, c.want)
		}
	}
}

func TestLinks(t *testing.T) {
	for name, c := range map[string]struct {
		dst  *store.Object
		want Result
	}{
		"equal":        {link("a"), Equal},
		"other target": {link("b"), Differs},
		"object":       {&store.Object{}, Undecided},
	} {
		if got := Links(link("a"), c.dst); got != c.want {
			t.Errorf("%s: Links = %v, want %v", name, got, c.want)
		}
	}
}

func link(target string) *store.Object { return &store.Object{Kind: store.KindSymlink, Target: target} }
