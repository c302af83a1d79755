package objectcopy

import (
	"bytes"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// smallFileSource responds to its first ReadSmall with the given object, and declines all others.
type smallFileSource struct {
	store.Source
	object  store.Object
	content []byte
	valid   bool
}

func (s *smallFileSource) ReadSmall(_ string, content []byte) (store.Object, store.FileAttrs, bool) {
	copy(content, s.content)
	valid := s.valid
	s.valid = false
	return s.object, store.FileAttrs{}, valid
}

// The content from ReadSmall differs from the file's, so the copy shows which of them was used.
func TestReadSmallIsUsedOnlyIfItIsConclusive(t *testing.T) {
	for _, w := range ways() {
		if !w.src.Caps.ExactModTime {
			continue
		}
		for name, c := range map[string]struct {
			age, newer  time.Duration // the age of the ctime, and the offset of the mtime from the listed one
			valid, used bool
		}{
			"unchanged":       {age: time.Hour, valid: true, used: true},
			"declined":        {age: time.Hour},
			"recent ctime":    {age: -time.Hour, valid: true},
			"another version": {age: time.Hour, newer: time.Second, valid: true},
		} {
			t.Run(w.name+"/"+name, func(t *testing.T) {
				w := freshWay(w.name)
				from := &smallFileSource{Source: w.from, content: content(10, 2), valid: c.valid}
				b := newCopyBench(t, from, w.to)
				want, ctime := content(10, 1), b.node.Now().Add(-c.age)
				w.src.Set("k", want, func(o *store.Object) { o.Written = ctime })
				from.object = w.src.Listed("k")
				from.object.Written, from.object.ModTime = ctime, from.object.ModTime.Add(c.newer)
				if c.used {
					want = from.content
				}
				res := b.copy(t.Context(), w.src.Listed("k"), nil)
				if got := w.dst.Data("k"); res.Outcome != record.Copied || !bytes.Equal(got, want) {
					t.Errorf("copy() = %s, %v and wrote %x, want %x to be copied", res.Outcome, res.Err, got, want)
				}
			})
		}
	}
}
