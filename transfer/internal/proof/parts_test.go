package proof

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// partsContent has 4 parts of any size from 2,500 to 3,333 bytes.
var partsContent = strings.Repeat("0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ+/=", 154)[:10_000]

func etagOf(content string, part int) string {
	var parts []store.Part
	for p := range slices.Chunk([]byte(content), part) {
		parts = append(parts, store.Part{Sums: checksum.Sum(checksum.Set{MD5: true}, p)})
	}
	return checksum.CombineParts(parts).PartsMD5
}

// newPartsScene returns a local file, and an object with the given content and part size. The reader
// expects parts of 3,000 bytes, and also tries 2,500.
func newPartsScene(content string, part int) (file, object *side) {
	file, object = newSide(), newSide()
	file.content, file.Size, file.local = partsContent, int64(len(partsContent)), true
	object.content, object.Size, object.Sums.PartsMD5 = content, file.Size, etagOf(content, part)
	return file, object
}

func newPartsReader(src, dst *side) Reader {
	r := newReader(src, dst)
	r.Tuning.PartSize, r.Tuning.PartMin = 3000, 1000
	return r
}

func TestProveAgainstAMultipartETag(t *testing.T) {
	altered := partsContent[:len(partsContent)-1] + "!"
	for name, c := range map[string]struct {
		content         string
		part            int
		remote, withMD5 bool
		want            string
	}{
		"the likeliest size":           {content: partsContent, part: 3000, want: "true 4+0 reads, crc"},
		"another likely size":          {content: partsContent, part: 2500, want: "true 5+0 reads, md5"},
		"an unknown size":              {content: partsContent, part: 2777, want: "true 5+1 reads, md5"},
		"a single part":                {content: partsContent, part: 10_000, want: "true 1+0 reads, md5"},
		"a difference":                 {content: altered, part: 3000, want: "false 5+1 reads, md5"},
		"a mount":                      {content: partsContent, part: 3000, remote: true, want: "true 1+0 reads, md5"},
		"a mount with another size":    {content: partsContent, part: 2500, remote: true, want: "true 1+0 reads, md5"},
		"a mount with an unknown size": {content: partsContent, part: 2777, remote: true, want: "true 1+1 reads, md5"},
		"a mount with a difference":    {content: altered, part: 3000, remote: true, want: "false 1+1 reads, md5"},
		"the MD5 is recorded":          {content: partsContent, part: 3000, withMD5: true, want: "true 1+0 reads, md5"},
	} {
		for _, fromFile := range []bool{true, false} {
			file, object := newPartsScene(c.content, c.part)
			file.local = !c.remote
			src, dst := file, object
			if !fromFile {
				src, dst = object, file
			}
			r := newPartsReader(src, dst)
			r.WithMD5 = c.withMD5
			equal, check, err := r.Prove(t.Context(), &src.Object, &dst.Object)
			sum := "crc"
			if check.Sums.MD5 != "" {
				sum = "md5"
			}
			got := fmt.Sprintf("%t %d+%d reads, %s", equal, file.reads.Load(), object.reads.Load(), sum)
			if got != c.want || err != nil {
				t.Errorf("%s, from the file %t: Prove() = %q, %v; want %q", name, fromFile, got, err, c.want)
			}
			whole := checksum.Sum(checksum.Set{MD5: true, CRC64NVME: true}, []byte(partsContent))
			if same, _, _ := whole.Match(check.Sums); equal && !same {
				t.Errorf("%s: Prove() has the checksums %v, want one of %v", name, check.Sums.Hex(), whole.Hex())
			}
		}
	}
}

func TestPartSizeHintSparesWrongGuesses(t *testing.T) {
	var hint PartSizeHint
	for i, c := range []struct{ part, reads int }{
		{2500, 5}, {2500, 4}, {10_000, 1}, {2500, 4}, // A single part does not change the hint.
		{2777, 5}, {2777, 1}, {3000, 1}, {3000, 4},
	} {
		file, object := newPartsScene(partsContent, c.part)
		r := newPartsReader(file, object)
		r.Hint = &hint
		equal, _, err := r.Prove(t.Context(), &file.Object, &object.Object)
		if reads := int(file.reads.Load()); !equal || err != nil || reads != c.reads {
			t.Errorf("object %d: Prove() = %t, %v after %d reads, want true after %d", i, equal, err, reads, c.reads)
		}
	}
}

func TestFileThatIsAppendedToDuringItsPartsIsNotEqual(t *testing.T) {
	file, object := newPartsScene(partsContent, 3000)
	file.able.Pinned, file.afterListing = false, func(o *store.Object) { o.Size++ }
	equal, _, err := newPartsReader(file, object).Prove(t.Context(), &file.Object, &object.Object)
	if equal || store.ClassOf(err) != store.Changed {
		t.Errorf("Prove() = %t, %v; want an error of class changed", equal, err)
	}
}

// slowSide takes a second to open its object.
type slowSide struct{ *side }

func (s slowSide) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	time.Sleep(time.Second)
	return s.side.Open(ctx, key, opts)
}

func TestLargeObjectsWithoutChecksumsAreReadTogether(t *testing.T) {
	for name, c := range map[string]struct {
		change func(src, dst *side)
		equal  bool
		err    error
	}{
		"equal":                     {func(_, _ *side) {}, true, nil},
		"different":                 {func(_, dst *side) { dst.content = "b" }, false, nil},
		"an unreadable source":      {func(src, _ *side) { src.openErr = errUnreadable }, false, errUnreadable},
		"an unreadable destination": {func(_, dst *side) { dst.openErr = errUnreadable }, false, errUnreadable},
	} {
		synctest.Test(t, func(t *testing.T) {
			src, dst := newSide(), newSide()
			c.change(src, dst)
			r, began := newReader(slowSide{src}, slowSide{dst}), time.Now()
			r.Tuning.BufferedMax = 0
			equal, _, err := r.Prove(t.Context(), &src.Object, &dst.Object)
			if took := time.Since(began); equal != c.equal || !errors.Is(err, c.err) || took != time.Second {
				t.Errorf("%s: Prove() = %t, %v after %v, want %t, %v after 1s", name, equal, err, took, c.equal, c.err)
			}
		})
	}
}
