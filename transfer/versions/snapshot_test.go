package versions_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// etagsAt returns the ETag that each key had at a time. That is "unknown" if a later null version
// may have replaced it.
func (m *model) etagsAt(at time.Time) map[string]string {
	etags := map[string]string{}
	for key, history := range m.histories {
		for _, v := range slices.Backward(history) {
			switch later := v.ModTime.After(at); {
			case later && v.ID == store.NullVersion:
				etags[key] = "unknown"
			case later:
			case v.Marker:
				delete(etags, key)
			default:
				etags[key] = v.ETag
			}
		}
	}
	return etags
}

func TestSnapshotListsTheVersionsOfItsTime(t *testing.T) {
	forEachModel(t, func(m *model, r *rand.Rand, mayFail bool) error {
		at := epoch.Add(time.Duration(r.IntN(16)) * time.Second / 2)
		lister := versions.NewSnapshot(m, at).List(store.ListOptions{Page: 1 + r.IntN(5)})
		defer lister.Close()
		got, want := map[string]string{}, m.etagsAt(at)
		for {
			page, err := retry(func() ([]store.Object, error) { return lister.Next(t.Context()) })
			if err == io.EOF {
				break
			}
			if err != nil {
				return err
			}
			for _, o := range page {
				switch {
				case errors.Is(o.Err, versions.ErrUnknownVersion):
					got[o.Key] = "unknown"
				case o.Err != nil && mayFail:
					delete(want, o.Key)
				default:
					got[o.Key] = o.ETag
				}
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("the snapshot at %v has %v, want %v", at, got, want)
		}
		return nil
	})
}

func TestSnapshotFindsOverlapProbes(t *testing.T) {
	probe := numbered(0)
	probe.Key = store.ProbePrefix("nonce", "") + "1.0" + store.TempSuffix
	m := &model{histories: map[string][]store.Version{probe.Key: {probe}, "k": {numbered(0)}}}
	snapshot := versions.NewSnapshot(m, epoch.Add(-time.Hour))
	if _, err := snapshot.Stat(t.Context(), probe.Key); err != nil {
		t.Errorf("Stat of a later probe: %v, want no error", err)
	}
	if _, err := snapshot.Stat(t.Context(), "k"); store.ClassOf(err) != store.NotFound {
		t.Errorf("Stat of a later object: %v, want NotFound", err)
	}
}

func TestWrittenUsesOnlyPlausibleULIDs(t *testing.T) {
	for id, want := range map[string]time.Time{
		"01ARYZ6S41TSV4RRFFQ69G5FAV": time.UnixMilli(1469918176385),
		"00000000000000000000000001": epoch, "7ZZZZZZZZZTSV4RRFFQ69G5FAV": epoch, "01ARYZ6S41TSV4R-FFQ69G5FAV": epoch,
		store.NullVersion: epoch,
	} {
		if got := versions.Written(&store.Version{ID: id, Object: store.Object{ModTime: epoch}}); !got.Equal(want) {
			t.Errorf("Written with the ID %s = %v, want %v", id, got, want)
		}
	}
}
