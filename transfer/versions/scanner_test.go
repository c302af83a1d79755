package versions_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// faultCases are the servers that the property tests run against. A listing of a server marked
// mayFail can end in ErrUntrusted, but no listing may return a wrong result.
var faultCases = map[string]struct {
	faults  fault
	mayFail bool
}{
	"correct":                {},
	"whole seconds":          {faults: wholeSeconds},
	"short pages":            {faults: shortPages},
	"failing requests":       {faults: unreliable},
	"includes key marker":    {faults: includesKey},
	"repeats ID marker":      {faults: repeatsMarker},
	"repeats null":           {faults: repeatsNull},
	"markers first":          {faults: markersFirst},
	"loses keys":             {faults: losesKeys},
	"ends early":             {faults: endsEarly},
	"like versitygw":         {faults: includesKey | repeatsMarker | repeatsNull | markersFirst | wholeSeconds},
	"null last":              {nullLast, true},
	"like SeaweedFS":         {nullLast | wholeSeconds | losesRest, true},
	"loses one entry":        {losesOne, true},
	"loses the rest":         {losesRest, true},
	"grouped and loses rest": {markersFirst | wholeSeconds | losesRest, true},
	"grouped and loses one":  {markersFirst | wholeSeconds | losesOne, true},
	"ignores ID marker":      {ignoresID, true},
	"ignores key marker":     {ignoresKey, true},
	"endless empty pages":    {staysEmpty, true},
}

// forEachModel calls check with random buckets on each of the faultCases.
func forEachModel(t *testing.T, check func(m *model, r *rand.Rand, mayFail bool) error) {
	for name, c := range faultCases {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(100) {
				r := rand.New(rand.NewPCG(seed, 0))
				err := check(newModel(r, c.faults), r, c.mayFail)
				if err != nil && !(c.mayFail && errors.Is(err, versions.ErrUntrusted)) {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		})
	}
}

// retry repeats call while the model reports errUnavailable.
func retry[T any](call func() (T, error)) (T, error) {
	for {
		if result, err := call(); !errors.Is(err, errUnavailable) {
			return result, err
		}
	}
}

// label returns the ID of an entry, followed by "*" for a delete marker.
func label(v store.Version) string {
	if v.Marker {
		return v.ID + "*"
	}
	return v.ID
}

func labels(entries iter.Seq2[store.Version, error]) ([]string, error) {
	return retry(func() (all []string, _ error) {
		for v, err := range entries {
			if err != nil {
				return nil, err
			}
			all = append(all, label(v))
		}
		return all, nil
	})
}

// checkHistory compares a history with the true one, which is given newest first.
func checkHistory(ctx context.Context, h *versions.History, truth []store.Version) error {
	var want []string
	var markers, size int64
	for _, v := range truth {
		want, size = append(want, label(v)), size+v.Size
		if v.Marker {
			markers++
		}
	}
	newest, err := labels(h.Newest(ctx))
	if err != nil {
		return fmt.Errorf("history %v: %w", want, err)
	}
	oldest, err := labels(h.Oldest(ctx))
	slices.Reverse(oldest)
	switch {
	case err != nil:
		return err
	case !slices.Equal(newest, want) || !slices.Equal(oldest, want):
		return fmt.Errorf("key %q: Newest = %v and reversed Oldest = %v, want %v", h.Key, newest, oldest, want)
	case h.Len != int64(len(want)) || h.Markers != markers || h.Bytes != size || label(h.Latest) != want[0]:
		return fmt.Errorf("key %q has %d entries, %d markers, %d bytes and the latest %s; want %d, %d, %d and %s",
			h.Key, h.Len, h.Markers, h.Bytes, label(h.Latest), len(want), markers, size, want[0])
	}
	return nil
}

// checkScan compares a scan with the true histories. With mayFail, a key may have ErrUntrusted.
func checkScan(ctx context.Context, s store.VersionSource, opts versions.Options, truth map[string][]store.Version, mayFail bool) error {
	scanner := versions.NewScanner(s, opts)
	defer scanner.Close()
	var got []string
	for {
		h, err := retry(func() (*versions.History, error) { return scanner.Next(ctx) })
		if err == io.EOF {
			break
		}
		if err == nil && !(mayFail && errors.Is(h.Err, versions.ErrUntrusted)) {
			err = checkHistory(ctx, h, truth[h.Key])
		}
		if err != nil {
			return fmt.Errorf("scan of [%q, %q) in pages of %d: %w", opts.From, opts.To, opts.Page, err)
		}
		got = append(got, h.Key)
	}
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(truth)), func(key string) bool { return !inRange(key, opts.From, opts.To) })
	if !slices.Equal(got, want) {
		return fmt.Errorf("scan of [%q, %q) in pages of %d = %q, want %q", opts.From, opts.To, opts.Page, got, want)
	}
	return nil
}

func randomOptions(r *rand.Rand) versions.Options {
	bound := func() string { return []string{"", "", randomKey(r), store.Next(randomKey(r))}[r.IntN(4)] }
	return versions.Options{From: bound(), To: bound(), Page: []int{5, 6, 9, 20, 1000}[r.IntN(5)]}
}

func TestHistoryThatChangesBetweenListingsFails(t *testing.T) {
	m := &model{histories: map[string][]store.Version{}}
	for i := range 20 {
		m.histories["k"] = append(m.histories["k"], numbered(i))
	}
	h, err := versions.Read(t.Context(), m, "k", versions.Options{Page: 5})
	must(t, err)
	m.histories["k"] = slices.Delete(m.histories["k"], 10, 11)
	if got, err := labels(h.Oldest(t.Context())); store.ClassOf(err) != store.Changed {
		t.Errorf("Oldest after a version was deleted = %v, %v; want an error of class Changed", got, err)
	}
}

// numbered returns the version of the key "k" that has i newer ones.
func numbered(i int) store.Version {
	o := store.Object{Key: "k", Size: 1, ModTime: epoch.Add(-time.Duration(i) * time.Second)}
	return store.Version{Object: o, ID: strconv.Itoa(i + 1), Latest: i == 0}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
