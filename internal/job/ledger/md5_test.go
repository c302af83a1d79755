package ledger

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// TestMD5OfUnchangedObjectIsCarried checks that an MD5 reaches later records for as long as the
// object is unchanged, and never passes for the evidence of a copy.
func TestMD5OfUnchangedObjectIsCarried(t *testing.T) {
	const sum = "d41d8cd98f00b204e9800998ecf8427e"
	for name, copiedIn := range map[string]uint64{"found at the destination": 0, "copied without an MD5": 1} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.job.Spec = []byte(`{"record_md5":true}`)
			if copiedIn != 0 {
				copied := seen("k", record.Copied, 0)
				copied.Sums = map[string]string{"crc64nvme": "00"}
				b.pass(copied)
			}
			hashed := seen("k", record.Skipped, 0)
			hashed.Sums = map[string]string{"md5": sum}
			b.pass(hashed)
			b.wantPasses(copiedIn)
			for range 2 {
				b.pass(seen("k", record.Skipped, 0))
				b.wantPasses(copiedIn)
				if got := b.records[0].Sums["md5"]; got != sum {
					t.Errorf("MD5 in pass %d = %q, want %q", b.job.Pass, got, sum)
				}
			}
			b.pass(seen("k", record.Skipped, 1))
			b.wantPasses(0)
			if got := b.records[0].Sums["md5"]; got != "" {
				t.Errorf("MD5 of another version = %q, want none", got)
			}
		})
	}
}
