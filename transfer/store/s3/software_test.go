package s3

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSoftwareBehindAProxy(t *testing.T) {
	for id, want := range map[string]string{
		"18F6EE8238392117":         store.SoftwareMinIO,
		"18F6EE823E8B873F7F8561BA": store.SoftwareSeaweedFS,
		"3IB1K1ERUGD743Z8":         "", // versitygw
		"4442587FB7D0A2F9":         "", // random digits
		"":                         "", // Garage
	} {
		h := http.Header{"Server": {"nginx"}, "Date": {"Sat, 02 Jan 2027 10:55:44 GMT"}, "X-Amz-Request-Id": {id}}
		if got := softwareOf(h); got != want {
			t.Errorf("softwareOf(%v) = %q, want %q", h, got, want)
		}
	}
}
