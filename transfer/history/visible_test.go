package history

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// laggingLocker holds the lock of one version, which it finds only for every nth request. See
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketVersioning.html.
type laggingLocker struct {
	store.VersionDestination
	store.VersionLocker
	lock        store.VersionLock
	n, requests int
}

func (l *laggingLocker) find() error {
	l.requests++
	if l.requests%l.n != 0 {
		return &store.Error{Class: store.NotFound, Err: errors.New("no such key")}
	}
	return nil
}

func (l *laggingLocker) ReadLock(context.Context, string, string) (store.VersionLock, error) {
	return l.lock, l.find()
}

func (l *laggingLocker) SetLegalHold(_ context.Context, _, _ string, on bool) error {
	err := l.find()
	if err == nil {
		l.lock.LegalHold = on
	}
	return err
}

func TestOnlyNewVersionsAreAwaited(t *testing.T) {
	cfg := request.Config{
		Now: time.Now, Jitter: func() float64 { return 0 }, Meter: new(request.Meter),
		Sleep: func(context.Context, time.Duration) error { return nil },
	}
	for _, c := range []struct {
		age  time.Duration
		n    int
		want store.Class
	}{{0, 6, ""}, {0, 7, store.NotFound}, {time.Hour, 2, store.NotFound}} {
		src, dst := &laggingLocker{n: 1, lock: store.VersionLock{LegalHold: true}}, &laggingLocker{n: c.n}
		r := &Replay{
			Stores: &Stores{Source: src, Destination: dst}, Engine: new(model), key: "key",
			Requests: request.NewClient(cfg, request.Job{}, request.NoLease{}).WithStores(NewKeys(src), NewKeys(dst)),
		}
		entry := &record.Record{Sent: "md5", Entry: &record.Entry{DestinationTime: time.Now().Add(-c.age)}}
		if _, err := r.syncLock(t.Context(), entry, nil, nil); store.ClassOf(err) != c.want || dst.lock.LegalHold != (err == nil) {
			t.Errorf("syncLock() for %+v left %+v and returned %v", c, dst.lock, err)
		}
	}
}
