package wire

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// XMLBucket implements the methods for versions and for the bucket itself in an S3-style API that
// chooses the IDs and times of versions, as OSS and COS do. A provider embeds it. These methods are
// not part of Base, because every provider would then appear to support versions.
type XMLBucket struct {
	base    *Base
	views   VersionViews
	markers MarkerHeaders
}

// NewXMLBucket returns the XMLBucket for the store s, which embeds base.
func NewXMLBucket(s VersionedStore, base *Base, markers MarkerHeaders) XMLBucket {
	views := VersionViews{Store: s, Client: base.Client, Header: markers.VersionID}
	return XMLBucket{base: base, views: views, markers: markers}
}

// VersionState implements store.VersionSource.
func (b *XMLBucket) VersionState(ctx context.Context) (store.VersionState, error) {
	return b.base.ReadVersioning(ctx)
}

// ListVersions implements store.VersionSource.
func (b *XMLBucket) ListVersions(ctx context.Context, q store.VersionQuery) (store.VersionPage, error) {
	return b.base.VersionsInXML(ctx, q)
}

// SingleIf implements store.SingleVersionSource.
func (b *XMLBucket) SingleIf(stat func(key string) error) (key string, ok bool, err error) {
	return Single(b.base.Path, &b.base.Prefix, stat)
}

// AtVersion implements store.VersionSource.
func (b *XMLBucket) AtVersion(key, id string) store.Source { return b.views.At(key, id) }

// RemoveVersion implements store.VersionRemover.
func (b *XMLBucket) RemoveVersion(ctx context.Context, key, id string) error {
	return b.views.Remove(ctx, key, id)
}

// NewVersion implements store.VersionDestination.
func (b *XMLBucket) NewVersion(key string, stamp store.VersionStamp) store.VersionWriter {
	return b.views.New(key, stamp)
}

// PutMarker implements store.VersionDestination.
func (b *XMLBucket) PutMarker(ctx context.Context, key string, stamp store.VersionStamp) (string, error) {
	return b.base.DeleteToMarker(ctx, key, stamp, b.markers)
}

// BucketExists implements store.BucketCreator with a listing, which needs no further permission.
func (b *XMLBucket) BucketExists(ctx context.Context) (bool, error) {
	_, err := b.views.Store.Check(ctx)
	return BucketFound(err)
}

// PublicByACL implements store.PublicInspector.
func (b *XMLBucket) PublicByACL(ctx context.Context) (bool, error) {
	return b.base.Calls.ReadPublicACL(ctx, Request{Bucket: true, Query: "acl"})
}

// HandlesConfig implements store.BucketConfigurer. Only versioning has the same format as in S3.
func (b *XMLBucket) HandlesConfig(name store.BucketConfig) bool {
	return name == store.ConfigVersioning
}

// ReadConfig implements store.BucketConfigurer.
func (b *XMLBucket) ReadConfig(ctx context.Context, name store.BucketConfig) ([]byte, error) {
	return b.base.Calls.GetConfig(ctx, name)
}

// WriteConfig implements store.BucketConfigurer.
func (b *XMLBucket) WriteConfig(ctx context.Context, name store.BucketConfig, document []byte) error {
	return b.base.Calls.PutConfig(ctx, name, document)
}
