package s3

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestOrderOfListedParts(t *testing.T) {
	for _, c := range []struct {
		name   string
		listed []int
		want   []int // nil if the listing is rejected
	}{
		{"in order", []int{1, 2, 5}, []int{1, 2, 5}},
		{"every attempt is listed, as SeaweedFS does", []int{1, 2, 2, 2, 3, 3}, []int{1, 2, 3}},
		{"out of order", []int{1, 3, 2}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := openFake(t, "", func(w http.ResponseWriter, _ *http.Request) {
				body := "<ListPartsResult>"
				for _, number := range c.listed {
					body += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><Size>7</Size></Part>", number)
				}
				_, _ = io.WriteString(w, body+"</ListPartsResult>")
			})
			parts, err := s.ListParts(t.Context(), "key", "upload")
			if c.want == nil {
				if store.ClassOf(err) != store.Permanent {
					t.Fatalf("ListParts() = %v, %v; want a permanent error", parts, err)
				}
				return
			}
			var got []int
			for _, p := range parts {
				got = append(got, p.Number)
			}
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("ListParts() = parts %v, %v; want %v", got, err, c.want)
			}
		})
	}
}
