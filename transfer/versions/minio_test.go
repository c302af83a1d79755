//go:build integration

package versions_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

func TestMinIO(t *testing.T) { testS3(t, servers.StartMinIO(t)) }

func TestMinIOKeepsStamps(t *testing.T) {
	b := s3Bucket(t, servers.StartMinIO(t))
	b.setVersioning(account.Enabled)
	ids := []string{store.NullVersion, versionUUID, "a" + versionUUID[1:], "b" + versionUUID[1:]}
	stamp := func(i int) store.VersionStamp {
		return store.VersionStamp{ID: ids[i], Time: epoch.Add(time.Duration(i) * time.Millisecond)}
	}
	put(t, b.NewVersion("k", stamp(0)), "k", "null")
	put(t, b.NewVersion("k", stamp(1)), "k", "whole")
	putParts(t, b.NewVersion("k", stamp(2)), "k", "in parts")
	_, err := b.PutMarker(t.Context(), "k", stamp(3))
	must(t, err)
	wantHistory(t, b, "k", ids[0], ids[1], ids[2], ids[3]+"*")
	for i, want := range []string{"null", "whole", "in parts", ""} {
		if got, err := read(t, versions.NewSnapshot(b, stamp(i).Time), "k"); got != want {
			t.Errorf("content at the time of entry %d = %q, %v; want %q", i, got, err, want)
		}
	}
}
