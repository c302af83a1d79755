package overlap

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestNestingIsDifferentOnlyWithEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		key    string // of the destination's only object
		probed mount.Result
		want   mount.Result
	}{
		"no such directory": {"other", mount.Same, mount.Different},
		"a namesake":        {"in/k", mount.Different, mount.Different},
		"the source":        {"in/k", mount.Same, mount.Same},
		"no probe":          {"in/k", mount.Unknown, mount.Unknown},
	} {
		from, to := memstore.New(), memstore.New()
		from.Location = "bucket/in"
		to.Set(c.key, nil)
		stores := request.Job{Source: request.Side{Store: from}, Destination: request.Side{Store: to}}
		client := request.NewClient(request.Config{Now: time.Now, Meter: new(request.Meter)}, stores, request.NoLease{})
		n := Nesting{
			Source: client.Source(), Destination: client.Destination(),
			Probe: func(context.Context, string, []string, string) (mount.Result, error) { return c.probed, nil },
		}
		if got, err := n.SourceInDestination(t.Context(), "k"); got != c.want || err != nil {
			t.Errorf("%s: SourceInDestination() = %v, %v; want %v", name, got, err, c.want)
		}
	}
}
