//go:build integration && nightly

package histories_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

func (b bucket) putInLargeParts() {
	b.put("large", account.Object{Data: make([]byte, 30<<20), PartExtra: 20 << 20})
}

func TestMinIOBehindOtherLimits(t *testing.T) {
	t.Parallel()
	old, other := servers.StartMinIO(t), servers.StartMinIO(t)
	drop := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	for name, c := range map[string]struct {
		fill   func(bucket)
		reject http.HandlerFunc
		max    int64
	}{
		"413":           {bucket.putInOneRequest, respondWith(http.StatusRequestEntityTooLarge), 1},
		"504":           {bucket.putInOneRequest, respondWith(http.StatusGatewayTimeout), 3},
		"dropped":       {bucket.putInOneRequest, drop, 3},
		"413 for parts": {bucket.putInLargeParts, respondWith(http.StatusRequestEntityTooLarge), 1},
		"dropped parts": {bucket.putInLargeParts, drop, 10},
	} {
		for _, kind := range []account.Kind{account.Unversioned, account.Enabled} {
			t.Run(fmt.Sprint(name, " ", kind), func(t *testing.T) {
				if n := newWorld(t, old, other).migrateBehindLimit(kind, c.fill, c.reject); n < 1 || n > c.max {
					t.Errorf("the proxy rejected %d requests, want 1 to %d", n, c.max)
				}
			})
		}
	}
}
