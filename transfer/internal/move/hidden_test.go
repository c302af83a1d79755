package move

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestIsCopiedWhole(t *testing.T) {
	const md5 = "0123456789abcdef0123456789abcdef"
	for name, c := range map[string]struct {
		copied record.Record
		want   bool
	}{
		"one request": {record.Record{How: HowServerSide, ETag: md5, Fingerprint: "f"}, true},
		"in parts":    {record.Record{How: HowServerSide, ETag: md5 + "-2", Fingerprint: "f"}, false},
		"found":       {record.Record{How: HowServerSide, ETag: md5}, false},
		"uploaded":    {record.Record{How: "put", ETag: md5, Fingerprint: "f"}, false},
	} {
		if got := isCopiedWhole(&c.copied); got != c.want {
			t.Errorf("%s: isCopiedWhole() = %t, want %t", name, got, c.want)
		}
	}
}
