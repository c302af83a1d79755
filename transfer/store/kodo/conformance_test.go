package kodo

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/fakes/kodo"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/storetest"
)

// place is a bucket on a test server.
type place struct {
	url, bucket, domain string
	account             kodo.Options
}

// newPlace starts a server with one bucket and a domain of it.
func newPlace(t testing.TB) (*kodo.Server, place) {
	t.Helper()
	server, account, at := kodo.Start(t)
	server.NewBucket("bucket")
	return server, place{url: at, bucket: "bucket", domain: server.StartDomain(t, "bucket"), account: account}
}

// config opens a folder of the bucket; options are pairs of names and values.
func (p place) config(path string, role store.Role, options ...string) store.Config {
	options = append([]string{"endpoint", p.url, "domain", p.domain}, options...)
	return storetest.Config(store.Location{Scheme: "kodo", Bucket: p.bucket, Path: path}, role,
		store.Credentials{AccessKey: p.account.AccessKey, SecretKey: p.account.SecretKey}, options...)
}

func openWith(t testing.TB, cfg store.Config) *Store {
	t.Helper()
	return storetest.Open(t, open, cfg)
}
