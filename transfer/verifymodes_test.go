package transfer

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// TestSampleIsSteady: a sample has about its share of the keys, the same ones at each look, others in another pass, and none that could be told without
// the job's nonce.
func TestSampleIsSteady(t *testing.T) {
	const keys, share = 20_000, 0.05
	job := &Job{Options: Options{Verify: "sample:5%"}, Nonce: "00112233445566778899aabbccddeeff", PassState: PassState{Pass: 1}}
	next, other := &Job{Options: Options{Verify: job.Verify}, Nonce: job.Nonce, PassState: PassState{Pass: 2}}, &Job{
		Options: Options{Verify: job.Verify}, Nonce: "ff112233445566778899aabbccddeeff",
		PassState: PassState{Pass: 1},
	}
	var chosen, inNext, inOther int
	for i := range keys {
		key := fmt.Sprintf("folder/%d", i)
		if !job.verifyRules().Sampled(key) {
			continue
		}
		chosen++
		inNext += b2i(next.verifyRules().Sampled(key))
		inOther += b2i(other.verifyRules().Sampled(key))
		if !job.verifyRules().Sampled(key) {
			t.Fatalf("%s is chosen once, and once not", key)
		}
	}
	// The keys are fixed, and so is the outcome: six deviations are no matter of luck.
	near := func(n int, of, p float64) bool { return math.Abs(float64(n)-of*p) < 6*math.Sqrt(of*p) }
	if !near(chosen, keys, share) || !near(inNext, float64(chosen), share) || !near(inOther, float64(chosen), share) {
		t.Errorf("%d of %d chosen, %d of them in the next pass too, %d by another nonce", chosen, keys, inNext, inOther)
	}
}

// TestLargeObjectsAreReadSideBySide: ranges of both sides are compared, whatever their number, and a difference names its place.
func TestLargeObjectsAreReadSideBySide(t *testing.T) {
	for _, at := range []int{-1, 0, 999, 1000, 4321, 9999} {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			src, dst := memstore.NewDisk(), memstore.New()
			data := content(10_000, 4)
			src.Set("k", data)
			if at >= 0 {
				data = append([]byte(nil), data...)
				data[at] ^= 0x80
			}
			dst.Set("k", data)
			b := newBench(t, src, dst)
			b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.StreamBuffer = 2000, 1000, 64
			b.job.Type, b.job.Verify = "verify", "reread"
			b.pass()
			r := b.record("k")
			switch {
			case at < 0 && (r.Sent != proof.EveryByte || r.Sums["crc64nvme"] != (checksum.Sum(checksum.Set{CRC64NVME: true}, data)).Hex()["crc64nvme"] || dst.Count("open") != 10):
				t.Errorf("record = %+v, want Sent %v, the content's crc64nvme and 10 reads of the destination", r, proof.EveryByte)
			case at >= 0 && (r.Class != classDiffers || !strings.HasSuffix(r.Reason, fmt.Sprintf("offset %d", at))):
				t.Errorf("record = %+v, want class differs at offset %d", r, at)
			}
			if r.How != Reread {
				t.Errorf("How = %q, want %q", r.How, Reread)
			}
		})
	}
}

// TestHeadersAreCompared: what a copy adds, or a store fills in, is no difference; what somebody changed is one.
func TestHeadersAreCompared(t *testing.T) {
	at := time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC)
	full := func() *store.Metadata {
		return &store.Metadata{ContentType: "text/html; charset=utf-8", CacheControl: "no-store", User: map[string]string{"owner": "ann", "mtime": "1700000000"}}
	}
	for _, c := range []struct {
		name   string
		change func(src, dst *store.Object)
		want   string
	}{
		{"equal", func(_, _ *store.Object) {}, ""},
		{"written in another way", func(_, d *store.Object) { d.Meta.ContentType = "text/html;charset=UTF-8" }, ""},
		{"what copies add", func(_, d *store.Object) { d.Meta.User["md5chksum"], d.Meta.User["uid"] = "x", "0" }, ""},
		{"no type at the source", func(s, _ *store.Object) { s.Meta.ContentType = "" }, ""},
		{"type", func(_, d *store.Object) { d.Meta.ContentType = "text/plain" }, `Content-Type is "text/html; charset=utf-8" at the source, "text/plain" at the destination`},
		{"header", func(_, d *store.Object) { d.Meta.CacheControl = "" }, `Cache-Control is "no-store" at the source, none at the destination`},
		{"metadata", func(_, d *store.Object) { d.Meta.User["owner"] = "bob" }, `metadata "owner" is "ann" at the source, "bob" at the destination`},
		{"metadata gone", func(_, d *store.Object) { delete(d.Meta.User, "owner") }, `metadata "owner" is missing at the destination`},
		{"metadata more", func(_, d *store.Object) { d.Meta.User["x"] = "y" }, `metadata "x" exists only at the destination`},
		{"time", func(_, d *store.Object) { d.Meta.User["mtime"] = "1700000001" },
			"modification time is 2023-11-14T22:13:20Z at the source, 2023-11-14T22:13:21Z at the destination"},
		{"time not recorded", func(_, d *store.Object) { delete(d.Meta.User, "mtime") }, "the destination object has no recorded modification time"},
		{"no time at either", func(s, d *store.Object) { delete(s.Meta.User, "mtime"); delete(d.Meta.User, "mtime") }, ""},
		{"replaced at the source since", func(s, d *store.Object) {
			delete(s.Meta.User, "mtime")
			delete(d.Meta.User, "mtime")
			s.ModTime = at.Add(time.Hour)
		}, "the source was modified at 2024-01-02T04:04:05Z, after the destination object was written"},
	} {
		t.Run(c.name, func(t *testing.T) {
			job := &Job{Stores: Stores{Source: memstore.New(), Destination: memstore.New()}, Options: Options{Metadata: true}}
			src, dst := &store.Object{ModTime: at, Meta: full()}, &store.Object{ModTime: at, Meta: full()}
			c.change(src, dst)
			if got := job.headerDiffs(src, dst); got != c.want {
				t.Errorf("got  %q\nwant %q", got, c.want)
			}
		})
	}
}
