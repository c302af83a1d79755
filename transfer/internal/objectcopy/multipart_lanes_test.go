package objectcopy

import (
	"bytes"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func newMD5OnlyStore() *replacingStore {
	dst := memstore.New()
	dst.Checks = true
	return &replacingStore{Multipart: memstore.Multipart{Store: dst}, kinds: store.SumKinds{MD5: true, PartsByMD5: true, ReplacesParts: true}}
}

// copyThirtyParts copies a file with enough memory for all of its parts, four at a time.
func copyThirtyParts(t *testing.T, to *replacingStore) Result {
	t.Helper()
	return thirtyPartsJob(t, to)("k")
}

// thirtyPartsJob returns a function that does the same as copyThirtyParts. All of its calls belong to
// one job.
func thirtyPartsJob(t *testing.T, to *replacingStore) func(key string) Result {
	src, data := memstore.NewDisk(), content(3000, 1)
	b := newCopyBench(t, src, to)
	b.node.Tuning.PartPatience = time.Hour
	return func(key string) Result {
		t.Helper()
		src.Set(key, data)
		res := b.copy(t.Context(), src.Listed(key), nil)
		if res.Outcome != record.Copied || res.Parts != 30 || !bytes.Equal(to.Data(key), data) {
			t.Fatalf("copy() = %s in %d parts, %v; want copied in 30 parts with the source's content", res.Outcome, res.Parts, res.Err)
		}
		return res
	}
}

func TestFilePartsAreStreamedToAnMD5OnlyStore(t *testing.T) {
	to := newMD5OnlyStore()
	res := copyThirtyParts(t, to)
	if n := to.buffered.Load(); n < 1 || n > 4 || to.streamed.Load() != 30-n {
		t.Errorf("%d parts were sent from memory and %d streamed, want only the first 1 to 4 from memory", n, to.streamed.Load())
	}
	if res.SentChecked == "" {
		t.Error("the object was not checked against the destination")
	}
}

// A multipart ETag depends on the part size, so only the CRC lets a later check read the object back
// and compare it with the record.
func TestRecordOfStreamedPartsHasACRC(t *testing.T) {
	to := newMD5OnlyStore()
	to.Show = func(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5, PartsMD5: c.PartsMD5} }
	to.kinds.CRC64NVME = true // as for a server that ignores the header
	sums := copyThirtyParts(t, to).Sums
	if sums.CRC64NVME == "" || sums.PartsMD5 == "" || to.streamed.Load() == 0 {
		t.Errorf("recorded the CRC %x and the multipart ETag %q after %d streamed parts, want both", sums.CRC64NVME, sums.PartsMD5, to.streamed.Load())
	}
}

func TestCorruptStreamedPartIsReplaced(t *testing.T) {
	to := newMD5OnlyStore()
	to.Fail(memstore.Fault{Op: "part", Nth: 20, Flip: true})
	copyThirtyParts(t, to)
	if n := to.Count("part"); n != 31 {
		t.Errorf("%d parts were sent, want 31", n)
	}
}

func TestPartsAreStreamedOnlyWhereThatIsSafeAndFaster(t *testing.T) {
	for name, change := range map[string]func(*replacingStore){
		"responses without an MD5": func(s *replacingStore) { s.Reports = false },
		"parts cannot be replaced": func(s *replacingStore) { s.kinds.ReplacesParts = false },
		"the store checks CRCs":    func(s *replacingStore) { s.kinds.PartsByMD5 = false },
		"a checksum is required":   func(s *replacingStore) { s.kinds.Announced = true },
	} {
		to := newMD5OnlyStore()
		change(to)
		copyThirtyParts(t, to)
		if n := to.streamed.Load(); n != 0 {
			t.Errorf("%s: %d parts were streamed, want none", name, n)
		}
	}
}

func TestUnverifiedStreamedPartsAreSentAgainFromMemory(t *testing.T) {
	for name, bare := range map[string]func(store.Part) (store.Part, error){
		"no MD5":    func(p store.Part) (store.Part, error) { p.Sums = store.Checksums{}; return p, nil },
		"wrong MD5": func(p store.Part) (store.Part, error) { p.Sums = memstore.Sums(nil); return p, nil },
		"rejected": func(store.Part) (store.Part, error) {
			return store.Part{}, memstore.Error("part", "k", store.Permanent, "bad request")
		},
		"server error": func(store.Part) (store.Part, error) {
			return store.Part{}, memstore.Error("part", "k", store.Transient, "internal error")
		},
		"denied": func(store.Part) (store.Part, error) {
			return store.Part{}, memstore.Error("part", "k", store.Auth, "denied by policy")
		},
	} {
		to := newMD5OnlyStore()
		copyFile := thirtyPartsJob(t, to)
		copyFile("first") // The job learns that parts may be streamed.
		to.streamed.Store(0)
		to.announced.Store(0)
		to.onBare = bare
		res := copyFile("k")
		if to.streamed.Load() == 0 || to.announced.Load() != 30 || res.SentChecked == "" {
			t.Errorf("%s: %d parts were streamed and %d sent with an MD5, checked by %q; want some, all 30 and a checksum",
				name, to.streamed.Load(), to.announced.Load(), res.SentChecked)
		}
	}
}

// An encrypted bucket returns no MD5, so only the server can detect a corrupt part.
func TestBufferedPartsCarryAnMD5IfTheStoreChecksNoCRC(t *testing.T) {
	for _, wantsMD5 := range []bool{true, false} {
		src, to := memstore.NewDisk(), newReplacingStore()
		src.Set("k", content(3000, 1))
		to.Reports = false
		to.kinds = store.SumKinds{MD5: wantsMD5, CRC64NVME: true, PartsByMD5: true, ReplacesParts: true}
		b := newCopyBench(t, src, to)
		inMemory(b)
		res := b.copy(t.Context(), src.Listed("k"), nil)
		if res.Outcome != record.Copied || to.bare.Load() != 0 {
			t.Errorf("%+v: copy() = %s, %v with %d parts without an MD5; want copied and none", to.kinds, res.Outcome, res.Err, to.bare.Load())
		}
	}
}
