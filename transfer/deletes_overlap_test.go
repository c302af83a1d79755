package transfer

import (
	"context"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/overlap"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// hiddenBucket denies the requests for its settings.
type hiddenBucket struct{}

func (hiddenBucket) BucketFeatures(context.Context) (store.Features, bool) { return 0, true }

func toBucket(b store.BucketInspector) extraStep {
	return func(s *extraScene) { s.job.DestinationBucket = b }
}

func TestOverlapIsRuledOutByAWitnessOrAProbe(t *testing.T) {
	type x = *extraScene
	const witness, probed, same, unknown = "false false 0", "false false 1", "true false 1", "false true 0"
	versions, locks := toBucket(bucketWith(store.FeatureVersions)), toBucket(bucketWith(store.FeatureRetention))
	alike := inOrder(locks, x.alreadyGone)
	onlyAtSource := func(s x) { s.put(s.src, "new") }
	for name, c := range map[string]struct {
		change extraStep
		prefix string
		want   string // the result, whether there is an error, and the number of probes
	}{
		"a plain bucket":           {toBucket(bucketWith(0)), "", probed},
		"one bucket":               {func(s x) { s.job.Source = s.dst }, "", same},
		"versions":                 {versions, "", witness},
		"hidden settings":          {toBucket(hiddenBucket{}), "", witness},
		"versions, and no witness": {inOrder(versions, x.alreadyGone), "", probed},
		"locks":                    {locks, "", witness},
		"locks, and no witness":    {alike, "", unknown},
		"a witness at the source":  {inOrder(alike, onlyAtSource), "", witness},
		"a gateway may hide it":    {inOrder(alike, onlyAtSource, x.diskSource), "", unknown},
		"a link is no witness":     {inOrder(locks, func(s x) { s.dst.Objects[extraKey].Kind = store.KindSymlink }), "", unknown},
		"nor is an odd key":        {inOrder(alike, func(s x) { s.put(s.dst, "d//k") }), "", unknown},
		"nor a temporary object":   {inOrder(alike, func(s x) { s.put(s.dst, store.ProbePrefix("00", "")+"1.0"+store.TempSuffix) }), "", unknown},
		"nor a deleted one":        {inOrder(locks, destinationFails("stat", extraKey, store.NotFound)), "", unknown},
		"nor an unreadable one":    {inOrder(locks, sourceFails("stat", extraKey, store.Auth)), "", unknown},
		"the listing fails":        {inOrder(versions, destinationFails("list", "", store.Auth)), "", unknown},
		"a witness in the prefix":  {inOrder(locks, x.diskSource), "d/", witness},
		"one beyond the prefix":    {inOrder(locks, x.diskSource), "c/", unknown},
		"the probe is unreadable":  {sourceFails("stat", "", store.Auth), "", "false true 1"},
	} {
		s, run := newExtraScene(t, c.change)
		objects := len(s.dst.Objects)
		seen, err := run.containsSource(t.Context(), c.prefix)
		if got := fmt.Sprint(seen, err != nil, s.dst.Count("put")); got != c.want || len(s.dst.Objects) != objects {
			t.Errorf("%s: containsSource() = %s (%v), want %s and no probe left", name, got, err, c.want)
		}
	}
}

func TestProbesBypassTheViewsOfHistories(t *testing.T) {
	s, run := newExtraScene(t, (*extraScene).copiesHistories)
	run.requests = run.requests.WithStores(memstore.New(), memstore.New())
	if run.currentSource().Raw != s.job.Source || run.currentDestination().Raw != s.job.Destination {
		t.Error("currentSource() or currentDestination() returned a view, want the job's stores")
	}
}

func TestPrefixIsApartOnlyIfItLacksTheWitness(t *testing.T) {
	type x = *extraScene
	keys := []string{extraKey}
	for i := range overlap.PageWorth {
		keys = append(keys, fmt.Sprintf("b%02d/k", i))
	}
	named, unconfirmed := func(s x) { s.src.Location = "bucket/d" }, destinationFails("stat", "d/a/1", store.Auth)
	mirrored := func(s x) { s.put(s.dst, "d/0"); s.put(s.dst, "d/a/1") }
	for name, c := range map[string]struct {
		change extraStep
		want   bool
	}{
		"without the witness":   {nil, true},
		"at the listing's end":  {func(s x) { clear(s.dst.Objects) }, true},
		"with the witness":      {mirrored, false},
		"an odd key is ignored": {inOrder(mirrored, func(s x) { s.put(s.src, "longer//key") }), false},
		"no witness":            {func(s x) { clear(s.src.Objects); s.src.Set("", nil) }, false},
		"the listing fails":     {destinationFails("list", "", store.Auth), false},
		"no lookup is needed":   {unconfirmed, true},
		"the source's name":     {named, true},
		"that, unconfirmed":     {inOrder(named, unconfirmed), false},
		"with short pages":      {inOrder(mirrored, func(s x) { s.dst.Page = 1 }), false},
	} {
		_, run := newExtraScene(t, c.change)
		if got := run.prober().PrefixesApart(t.Context(), keys)["d/"]; got != c.want {
			t.Errorf("%s: PrefixesApart() = %t for d/, want %t", name, got, c.want)
		}
	}
}

func TestManyDeletionsNeedAConfirmedWitness(t *testing.T) {
	_, run := newExtraScene(t, destinationFails("stat", "d/a/1", store.Auth))
	if run.prober().PrefixesApart(t.Context(), numberedKeys("d/", overlap.PageWorth))["d/"] {
		t.Error("PrefixesApart() = true although only a listing lacks the witness, want false")
	}
}

func TestWithinSource(t *testing.T) {
	type x = *extraScene
	samePlace := func(s x) { s.job.Source = s.dst }
	for name, c := range map[string]struct {
		change extraStep
		want   string // the result and the number of probes
	}{
		"separate":                 {nil, "false 1"},
		"a directory of it":        {mirrors("", "copies/"), "true 1"},
		"a deeper one":             {mirrors("", "srv/copies/"), "true 1"},
		"the same place":           {samePlace, "true 1"},
		"the same, with versions":  {inOrder(samePlace, toBucket(bucketWith(store.FeatureVersions))), "false 0"},
		"the same, with locks":     {inOrder(samePlace, toBucket(bucketWith(store.FeatureRetention))), "false 0"},
		"the root":                 {func(s x) { s.dst.Location = "/" }, "false 0"},
		"a store without any path": {func(s x) { s.job.Destination = struct{ store.Destination }{s.dst} }, "false 0"},
	} {
		s, run := newExtraScene(t, func(s x) { s.dst.Location = "/srv/copies/" }, c.change)
		within, err := run.prober().WithinSource(t.Context())
		if got := fmt.Sprint(within == mount.Same, s.dst.Count("put")); got != c.want || err != nil {
			t.Errorf("%s: WithinSource() = %s, %v, want %s", name, got, err, c.want)
		}
	}
}
