//go:build integration

package versions_test

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// testS3 runs testStore, and the tests that need a proxy or Object Lock.
func testS3(t *testing.T, server *servers.S3Server) {
	testStore(t, func(t *testing.T) bucket { return s3Bucket(t, server) })
	must(t, account.New(server).CreateBucket(t.Context(), "locked", account.Locked))
	proxy := faults.Start(t, faults.Target{URL: server.URL, Region: server.Region, AccessKey: server.AccessKey, SecretKey: server.SecretKey})
	proxied := *server
	proxied.URL = proxy.URL
	s := openS3(t, &proxied, "locked/")
	t.Run("only a rejected write is repeated", func(t *testing.T) { testRepeatedWrites(t, s, proxy) })
	t.Run("locks belong to one version", func(t *testing.T) { testLocks(t, s, proxy) })
}

func testRepeatedWrites(t *testing.T, s store.VersionDestination, proxy *faults.Proxy) {
	for key, c := range map[string]struct {
		fault   faults.Fault
		second  error
		entries int64
	}{
		"lost":      {faults.Fault{DropAnswer: true}, store.ErrUncertainWrite, 1},
		"gateway":   {faults.Fault{Status: 502}, store.ErrUncertainWrite, 0},
		"throttled": {faults.Fault{Status: 503, Code: "SlowDown"}, store.ErrUncertainWrite, 0},
		"rejected":  {faults.Fault{Status: 429}, nil, 1},
	} {
		proxy.Replace(faults.Rule{Ops: []s3op.Operation{s3op.PutObject}, Times: 1, Fault: c.fault})
		w := s.NewVersion(key, unstamped)
		_, first := w.Put(t.Context(), key, body("x"), store.PutOptions{})
		_, second := w.Put(t.Context(), key, body("x"), store.PutOptions{})
		h, err := versions.Read(t.Context(), s, key, versions.Options{})
		must(t, err)
		if first == nil || !errors.Is(second, c.second) || h.Len != c.entries {
			t.Errorf("%s: two Puts returned %v and %v, and left %d versions; want an error, %v and %d",
				key, first, second, h.Len, c.second, c.entries)
		}
	}
}

func testLocks(t *testing.T, s store.VersionDestination, proxy *faults.Proxy) {
	ctx, locker := t.Context(), s.(store.VersionLocker)
	if ok, err := locker.HasObjectLock(ctx); !ok || err != nil {
		t.Errorf("HasObjectLock = %t, %v; want true", ok, err)
	}
	older, newer := put(t, s.NewVersion("k", unstamped), "k", "1"), put(t, s.NewVersion("k", unstamped), "k", "2")
	lock := store.VersionLock{Mode: store.LockCompliance, Until: time.Date(2090, 1, 2, 3, 4, 5, 0, time.UTC), LegalHold: true}
	must(t, locker.SetRetention(ctx, "k", older, lock.Mode, lock.Until))
	must(t, locker.SetLegalHold(ctx, "k", older, true))
	for id, want := range map[string]store.VersionLock{older: lock, newer: {}} {
		if got, err := locker.ReadLock(ctx, "k", id); err != nil || got != want {
			t.Errorf("ReadLock(%s) = %+v, %v; want %+v", id, got, err, want)
		}
	}
	proxy.Replace(faults.Rule{Fault: faults.Fault{Status: 403, Code: "AccessDenied"}})
	if got, err := locker.ReadLock(ctx, "k", older); !store.IsDenied(err) {
		t.Errorf("ReadLock without permission = %+v, %v; want a denial", got, err)
	}
}

const versionUUID = "11111111-2222-4333-8444-555555555555"

func TestStampsAreNotSentToAServerThatIgnoresThem(t *testing.T) {
	b := s3Bucket(t, servers.StartVersityGW(t))
	b.setVersioning(account.Enabled)
	stamp := store.VersionStamp{ID: versionUUID, Time: epoch}
	_, putErr := b.NewVersion("k", stamp).Put(t.Context(), "k", body("x"), store.PutOptions{})
	_, markerErr := b.PutMarker(t.Context(), "k", stamp)
	if !errors.Is(putErr, wire.ErrNoStamps) || !errors.Is(markerErr, wire.ErrNoStamps) {
		t.Errorf("Put and PutMarker with a stamp: %v and %v, want ErrNoStamps", putErr, markerErr)
	}
	must(t, checkScan(t.Context(), b, versions.Options{}, nil, false))
}
