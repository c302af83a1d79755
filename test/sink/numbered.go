package sink

import (
	"strconv"
	"strings"
)

// With Options.Numbered, a bucket keeps the objects whose keys are results of SyntheticKey in a slice,
// which takes 8 bytes for each.

// slot returns the place of a numbered key, or nil for any other key.
func (b *bucket) slot(key string) **object {
	if len(key) != 1+synDigits || key[0] != 'k' {
		return nil
	}
	i, err := strconv.ParseUint(key[1:], 10, 64)
	if err != nil || i >= uint64(len(b.numbered)) {
		return nil
	}
	return &b.numbered[i]
}

func (b *bucket) get(key string) *object {
	if slot := b.slot(key); slot != nil {
		return *slot
	}
	return b.objects[key]
}

// pageNumbered lists the numbered keys, starting at from.
func (b *bucket) pageNumbered(p *page, from string) {
	n := int64(len(b.numbered))
	for i := searchKeys(n, func(i int64) bool { return SyntheticKey(i) >= from }); i < n; i++ {
		if b.numbered[i] == nil {
			continue
		}
		key := SyntheticKey(i)
		if !strings.HasPrefix(key, p.prefix) {
			return
		}
		if _, more := p.add(key, b.numbered[i]); !more {
			return
		}
	}
}
