package objectcopy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// unhashedBench copies an object of 15 parts, one at a time, so only the first part is hashed. Its
// destination does not check what it receives. It is also the spool and the store of checkpoints.
type unhashedBench struct {
	*copyBench
	*uploadLog
	src        *memstore.Store
	to         *replacingStore
	segments   map[[32]byte][]byte
	checkpoint *uploadstate.Checkpoint
}

func newUnhashedBench(t *testing.T) *unhashedBench {
	b := &unhashedBench{src: etagSource.create(t), to: newReplacingStore(), segments: map[[32]byte][]byte{}}
	b.to.kinds.CRC64NVME = true
	b.copyBench = newCopyBench(t, b.src, b.to)
	b.uploadLog, b.node.Slots, b.node.Spool = &b.committer, limit.NewSlots(1), b
	inMemory(b.copyBench)
	return b
}

func (b *unhashedBench) Put(_ context.Context, data []byte) ([32]byte, error) {
	b.segments[sha256.Sum256(data)] = data
	return sha256.Sum256(data), nil
}

func (b *unhashedBench) Get(_ context.Context, name [32]byte) ([]byte, error) {
	return b.segments[name], nil
}

func (b *unhashedBench) CheckpointUpload(_ context.Context, _, _ string, c *uploadstate.Checkpoint) error {
	b.checkpoint = c
	return nil
}

// run starts or resumes the copy. If stopAt is positive, the task is stopped during that read.
func (b *unhashedBench) run(stopAt int) Result {
	lease := ending{stop: make(chan struct{})}
	if stopAt > 0 {
		b.src.Fail(memstore.Fault{Op: "open", Nth: stopAt, Do: func() { close(lease.stop) }})
	}
	env := b.env(lease)
	env.Uploads, env.Inherited = b, b.left()
	for i := range env.Inherited {
		env.Inherited[i].Checkpoint = b.checkpoint
	}
	b.node.Slots.Overdraw(b.job.JobID)
	defer b.node.Slots.Release(b.job.JobID)
	return copyObject(b.t.Context(), env, b.src.Listed("k"), nil)
}

// describe checks that a copy is intact and a failure has left nothing, and summarizes the result.
func (b *unhashedBench) describe(res Result) string {
	b.t.Helper()
	if res.Outcome != record.Copied {
		b.clean(b.src, b.to.Store)
		return fmt.Sprintf("%s, stored=%t", store.ClassOf(res.Err), b.to.Data("k") != nil)
	}
	b.copied(res, b.src, b.to.Store, "k")
	if crc := res.Sums.CRC64NVME; crc != "" && crc != checksum.Sum(checksum.Set{CRC64NVME: true}, b.src.Data("k")).CRC64NVME {
		b.t.Errorf("recorded the CRC %x, want that of the source", crc)
	}
	return fmt.Sprintf("source=%s sent=%s mismatch=%t reads=%d parts=%d",
		res.SourceChecked, res.SentChecked, res.ETagMismatch != "", b.src.Count("open"), b.to.Count("part"))
}

func corruptPart(b *unhashedBench) { b.to.Fail(memstore.Fault{Op: "part", Nth: 5, Flip: true}) }

// opaqueSource gives the source a multipart ETag that is not made of MD5s, as encryption does.
func opaqueSource(b *unhashedBench) { o := b.src.Objects["k"]; o.Sums = oddETags(o.Sums) }

// unevenSource divides the source into 15 parts with other bounds than those that its ETag suggests.
func unevenSource(b *unhashedBench) {
	data := b.src.Data("k")
	parts := make([]store.Part, 15)
	for i := range parts {
		parts[i].Sums = memstore.Sums(data[i*101 : min(i*101+101, len(data))])
	}
	b.src.Objects["k"].Sums.PartsMD5 = checksum.CombineParts(parts).PartsMD5
}

func TestUnhashedParts(t *testing.T) {
	type change = func(*unhashedBench)
	read := func(f memstore.Fault) change { return func(b *unhashedBench) { b.src.Fail(f) } }
	for name, c := range map[string]struct {
		changes []change
		want    string
	}{
		"intact": {nil, "source=etag sent=etag mismatch=false reads=15 parts=15"},
		// The 14 unhashed parts are read again, and one is read a third time to be sent.
		"a corrupt part": {[]change{corruptPart}, "source=etag sent=etag mismatch=false reads=30 parts=16"},
		"always corrupt parts": {
			[]change{func(b *unhashedBench) { b.to.Fail(memstore.Fault{Op: "part", Nth: 5, Times: -1, Flip: true}) }},
			"mismatch, stored=false",
		},
		"a corrupt read": {
			[]change{read(memstore.Fault{Op: "open", Nth: 5, Flip: true})}, "source=etag sent=etag mismatch=false reads=34 parts=30",
		},
		"a corrupt read of the hashed part": {
			[]change{read(memstore.Fault{Op: "open", Flip: true})}, "source=etag sent=etag mismatch=false reads=45 parts=30",
		},
		"an opaque source":                    {[]change{opaqueSource}, "source= sent=etag mismatch=true reads=30 parts=15"},
		"an opaque source and a corrupt part": {[]change{opaqueSource, corruptPart}, "source= sent=etag mismatch=true reads=32 parts=16"},
		"other bounds and a corrupt part":     {[]change{unevenSource, corruptPart}, "source= sent=etag mismatch=true reads=32 parts=16"},
		"a source that is no longer read twice": {
			[]change{opaqueSource, corruptPart, func(b *unhashedBench) { b.learned.rereads.futile.Store(maxFutileRereads) }},
			"source= sent=etag mismatch=true reads=15 parts=16",
		},
		"another part size": {
			[]change{corruptPart, func(b *unhashedBench) { b.job.PartSize = 150 }}, "source= sent=etag mismatch=false reads=10 parts=11",
		},
		"a destination without MD5s": {
			[]change{func(b *unhashedBench) { b.to.Show = encryptedDestination.create().Show }},
			"source=etag sent=crc64nvme mismatch=false reads=15 parts=15",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newUnhashedBench(t)
			for _, change := range c.changes {
				change(b)
			}
			if got := b.describe(b.run(0)); got != c.want {
				t.Errorf("Copy() = %q, want %q", got, c.want)
			}
		})
	}
}

// Without a checksum of the whole object, the record names the one that has verified the parts.
func TestUnhashedPartsCountAsVerifiedByMD5(t *testing.T) {
	b := newUnhashedBench(t)
	b.to.Show = func(c store.Checksums) store.Checksums { return store.Checksums{MD5: c.MD5} }
	if got, want := b.describe(b.run(0)), "source=etag sent=md5 mismatch=false reads=15 parts=15"; got != want {
		t.Errorf("Copy() = %q, want %q", got, want)
	}
}

func TestResumedUnhashedParts(t *testing.T) {
	for _, stopAt := range []int{8, 17, 19, 22} { // while the parts are sent, and while they are compared
		for _, keepsCheckpoint := range []bool{true, false} {
			t.Run(fmt.Sprintf("stopped at read %d, checkpoint %t", stopAt, keepsCheckpoint), func(t *testing.T) {
				b := newUnhashedBench(t)
				opaqueSource(b)
				corruptPart(b)
				if res := b.run(stopAt); !errors.Is(res.Err, limit.ErrStopped) {
					t.Fatalf("Copy() = %s, %v; want it stopped", res.Outcome, res.Err)
				}
				if !keepsCheckpoint {
					b.checkpoint = nil
				}
				b.copied(b.run(0), b.src, b.to.Store, "k")
				if n := b.to.Count("part"); n != 16 {
					t.Errorf("%d parts were sent, want 16", n)
				}
			})
		}
	}
}

func TestCheckpointKeepsUnhashedPartsApart(t *testing.T) {
	b := newUnhashedBench(t)
	b.run(8)
	cp, err := readCheckpoint(t.Context(), b, b.checkpoint.Segment)
	if err != nil || len(cp.Parts) != 1 || len(cp.Unhashed) != 7 || b.checkpoint.Bytes != 800 {
		t.Errorf("readCheckpoint() = %d verified and %d unhashed parts of %d B, %v; want 1 and 7 of 800 B",
			len(cp.Parts), len(cp.Unhashed), b.checkpoint.Bytes, err)
	}
	res := b.run(0)
	if got, want := b.describe(res), "source=etag sent=etag mismatch=false reads=15 parts=15"; got != want || res.Sums.CRC64NVME == "" {
		t.Errorf("Copy() = %q with the CRC %x, want %q with a CRC", got, res.Sums.CRC64NVME, want)
	}
}

// The owner of an upload cannot tell from the result of a range that its parts were not hashed.
func TestPartsForAnotherNodeAreHashed(t *testing.T) {
	b := newUnhashedBench(t)
	corruptPart(b)
	listed, id := b.src.Listed("k"), b.to.Begin("k", store.PutOptions{})
	b.node.Slots.Overdraw(b.job.JobID)
	r, _, err := SendParts(t.Context(), b.env(b), PartsRequest{
		Upload: &uploadstate.PartsOf{Key: "k", UploadID: id, Version: store.VersionOf(&listed), PartSize: 100, Size: listed.Size},
		End:    15, OnPart: func(int64) {}, Offer: func(HandOut) func() { return func() {} },
	})
	if err != nil || r.Shown != "md5" {
		t.Fatalf("SendParts() = parts verified by %q, %v; want md5", r.Shown, err)
	}
	parts, err := b.to.ListParts(t.Context(), "k", id)
	if err == nil {
		_, err = b.to.CompleteUpload(t.Context(), "k", id, parts, store.PutOptions{})
	}
	if err != nil || !bytes.Equal(b.to.Data("k"), b.src.Data("k")) {
		t.Errorf("the parts do not make up the source; error %v", err)
	}
}
