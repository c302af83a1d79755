package wire

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestListingPrefetchesOnlyWithinItsRange(t *testing.T) {
	const page = "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>" +
		"<Contents><Key>a</Key><Size>1</Size></Contents></ListBucketResult>"
	for to, want := range map[string]int{"": 2, store.Next("b"): 2, store.Next("a"): 1} {
		requests := 0
		listing := Listing{
			PageSize: 1,
			Fetch: func(context.Context, string, string, int) (*Page, error) {
				requests++
				return ParseListing([]byte(page))
			},
			Object: func(key string, _ *Entry) (store.Object, error) { return store.Object{Key: key}, nil },
			Wrap:   func(_ context.Context, err error) error { return err },
		}
		l := listing.List(store.ListOptions{To: to})
		_, err := l.Next(t.Context())
		l.Close()
		if err != nil || requests != want {
			t.Errorf("the first page below %q: error = %v after %d requests, want nil after %d", to, err, requests, want)
		}
	}
}
