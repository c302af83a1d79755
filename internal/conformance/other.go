package conformance

import (
	"bytes"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func otherChecks() []check {
	return []check{
		{name: "ranges written in any order", lacks: lacksRanges, run: rangedWrite},
		{name: "ranged write aborted", lacks: lacksRanges, run: rangedAbort},
		{name: "ranged write stopped before commit", lacks: lacksRanges, run: rangedStopped},
		{name: "copy", topic: topicCopy, lacks: lacksCopy, run: copyObject},
		{name: "copy of a changed object", topic: topicCopy, lacks: lacksCopy, run: copyChanged},
		{name: "copy by parts", topic: topicCopy, lacks: lacksCopyParts, run: copyParts},
		{name: "sums chosen", lacks: lacksChooser, run: sumsChosen},
	}
}

func lacksRanges(h Harness) string {
	return unless(implements[store.RangeWriter](h), "does not support ranged writes")
}

func lacksCopy(h Harness) string {
	return unless(implements[store.Copier](h), "does not support server-side copies")
}

func lacksCopyParts(h Harness) string {
	if c, ok := h.Store.(store.Copier); ok && c.CopyLimit() == math.MaxInt64 {
		return "copies objects of any size without parts"
	}
	return lacksCopy(h)
}

func lacksChooser(h Harness) string {
	return unless(implements[store.SumChooser](h), "does not implement store.SumChooser")
}

func rangedWrite(t *T, h Harness) {
	whole := content(3<<20+17, 4)
	r, err := h.Store.(store.RangeWriter).CreateRanged(t.Context(), "folder/big", int64(len(whole)), store.PutOptions{})
	if err != nil {
		t.Fatalf("CreateRanged() error = %v, want nil", err)
	}
	absent(t, h.Store, "folder/big")
	var wg sync.WaitGroup
	const piece = 300_000
	for off := 0; off < len(whole); off += piece {
		wg.Go(func() {
			b := whole[off:min(off+piece, len(whole))]
			if n, err := r.WriteAt(b, int64(off)); err != nil || n != len(b) {
				t.Errorf("WriteAt(%d bytes, %d) = %d, %v; want a full write", len(b), off, n, err)
			}
		})
	}
	wg.Wait()
	absent(t, h.Store, "folder/big")
	o, err := r.Commit(t.Context())
	if err != nil || o.Size != int64(len(whole)) || o.Key != "folder/big" {
		t.Fatalf("Commit = %+v, %v; want the written key and size", o, err)
	}
	if err := r.Abort(); err != nil {
		t.Errorf("abort after commit: %v", err)
	}
	if got := readWhole(t, h.Store, "folder/big"); !bytes.Equal(got, whole) {
		t.Errorf("read %d bytes that differ from the %d written", len(got), len(whole))
	}
}

func rangedAbort(t *T, h Harness) {
	r, err := h.Store.(store.RangeWriter).CreateRanged(t.Context(), "big", 100, store.PutOptions{})
	if err != nil {
		t.Fatalf("CreateRanged() error = %v, want nil", err)
	}
	if _, err := r.WriteAt(content(50, 1), 50); err != nil {
		t.Errorf("WriteAt() error = %v, want nil", err)
	}
	if err := r.Abort(); err != nil {
		t.Errorf("Abort() = %v, want nil", err)
	}
	absent(t, h.Store, "big")
	if got := keysOf(list(t, h.Store, store.ListOptions{})); len(got) != 0 {
		t.Errorf("listed %q after the abort, want nothing", got)
	}
}

func rangedStopped(t *T, h Harness) {
	cause := errors.New("the lease is lost")
	r, err := h.Store.(store.RangeWriter).CreateRanged(t.Context(), "big", 1, store.PutOptions{BeforeCommit: func() error { return cause }})
	if err != nil {
		t.Fatalf("CreateRanged() error = %v, want nil", err)
	}
	if _, err := r.WriteAt([]byte("x"), 0); err != nil {
		t.Errorf("WriteAt() error = %v, want nil", err)
	}
	if _, err := r.Commit(t.Context()); !errors.Is(err, cause) {
		t.Errorf("Commit = %v, want the error from BeforeCommit", err)
	}
	if err := r.Abort(); err != nil {
		t.Errorf("Abort() = %v, want nil", err)
	}
	absent(t, h.Store, "big")
}

// copySource returns the store's Copier and a source to copy from, which is a second handle if the
// harness supports one.
func copySource(t *T, h Harness) (store.Copier, store.Source) {
	c, src := h.Store.(store.Copier), store.Source(h.Store)
	if h.NewStore != nil {
		src = h.NewStore(store.RoleSource)
	}
	if !c.CanCopyFrom(src) {
		t.Fatalf("CanCopyFrom = false for the same location, want true")
	}
	return c, src
}

func copyObject(t *T, h Harness) {
	c, src := copySource(t, h)
	meta := h.fit(store.Metadata{ContentType: "text/x-test", User: map[string]string{"a": "ü", "c": "3"}})
	for _, key := range h.putOddKeys(t, meta, reportedElsewhere) {
		whole := contentOf(key)
		from := mustStat(t, src, key)
		for _, want := range []store.Metadata{meta, {ContentType: "application/json", User: map[string]string{"b": "2"}}} {
			// Garage 2.2.0 may keep either of two copies to one key within a millisecond.
			time.Sleep(2 * time.Millisecond)
			o, err := t.copy(c, src, from, "copied/"+key[:min(len(key), 200)], store.PutOptions{Meta: want})
			if h.CopiesAsIs && want.ContentType != meta.ContentType {
				wantClass(t, "copy with different metadata", err, store.Permanent)
				continue
			}
			if err != nil {
				t.Errorf("Copy(%q) error = %v, want nil", key, err)
				continue
			}
			wantSums(t, "copy", o.Sums, whole)
			got, opened := read(t, h.Store, o.Key, store.OpenOptions{Length: -1})
			if !bytes.Equal(got, whole) {
				t.Errorf("the copy of %q contains %q, want the source's content", key, got)
			}
			if h.Store.Abilities().Metadata {
				wantMeta(t, "a server-side copy", want, opened.Meta)
			}
		}
	}
}

func copyChanged(t *T, h Harness) {
	c, src := copySource(t, h)
	old := put(t, h.Store, "k", content(100, 1))
	put(t, h.Store, "k", content(100, 2))
	_, err := t.copy(c, src, old, "copy", store.PutOptions{})
	if err == nil && store.MayIgnoreHeaders(h.Store) {
		t.find(WorkedAround, "the server copies a source that has changed, which jobs detect by the checksum of the copy")
	} else {
		wantClass(t, "copy of an older version", err, store.Precondition)
		absent(t, h.Store, "copy")
	}
	_, err = t.copy(c, src, store.Object{Key: "missing"}, "copy", store.PutOptions{})
	if store.ClassOf(err) == store.Permanent {
		t.find(WorkedAround, "the server does not say that the source of a copy is missing, so jobs try to read it")
		return
	}
	wantClass(t, "copy of a missing object", err, store.NotFound)
}

func copyParts(t *T, h Harness) {
	c, src := copySource(t, h)
	u := newUpload(t, h, "copied/big", store.PutOptions{})
	whole := content(2*u.size+5, 6)
	put(t, h.Store, "big ü+", whole)
	from := mustStat(t, src, "big ü+")
	var parts []store.Part
	for off, n := 0, 1; off < len(whole); off, n = off+u.size, n+1 {
		size := min(u.size, len(whole)-off)
		part := store.PartCopy{
			Source: src, From: from, Offset: int64(off), Length: int64(size), Key: u.key, Upload: u.id, Number: n,
		}
		p, err := get(t, func() (store.Part, error) { return c.CopyPart(t.Context(), part) })
		if store.ClassOf(err) == store.Permanent {
			t.find(WorkedAround, "the server cannot copy parts, so jobs download and upload large objects: %v", err)
			return
		}
		if err != nil {
			t.Fatalf("copy part %d: %v", n, err)
		}
		if p.Sums.MD5 != "" && p.Sums.MD5 != sumsOf(whole[off:off+size]).MD5 {
			t.find(WorkedAround, "the ETag of a copied part is not its MD5, so jobs cannot verify large server-side copies by it")
			p.Sums.MD5 = ""
		}
		wantSums(t, "copied part", p.Sums, whole[off:off+size])
		parts = append(parts, p)
	}
	u.holds(u.complete(parts, store.PutOptions{}), whole)
}

// sumsChosen checks that write responses contain the checksums that WantSums declares.
func sumsChosen(t *T, h Harness) {
	chooser, whole := h.Store.(store.SumChooser), content(1000, 1)
	send := func() store.Object {
		body := inMemory(whole)
		body.Sums = sumsOf(whole)
		return putBody(t, h.Store, "k", body, store.Metadata{})
	}
	send() // the store learns from the first response
	wants := chooser.WantSums()
	o := send()
	if wants.MD5 && o.Sums.MD5 == "" {
		t.Errorf("WantSums includes MD5, but Put did not report it")
	}
	if wants.CRC64NVME && o.Sums.CRC64NVME == "" {
		t.Errorf("WantSums includes CRC64NVME, but Put did not report it")
	}
	if plain := put(t, h.Store, "plain", whole); wants.CRC64ECMA && (o.Sums.CRC64ECMA == "" || plain.Sums.CRC64ECMA == "") {
		t.Errorf("WantSums includes CRC64ECMA, but Put does not always report it")
	} else if wants.QETag && (o.Sums.QETag == "" || plain.Sums.QETag == "") {
		t.Errorf("WantSums includes QETag, but Put does not always report it")
	}
	if plain := put(t, h.Store, "plain", whole); wants.CRC32C && (o.Sums.CRC32C == "" || plain.Sums.CRC32C == "") {
		t.Errorf("WantSums includes CRC32C, but Put does not always report it")
	}
}
