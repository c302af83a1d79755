package cos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	sdk "github.com/tencentyun/cos-go-sdk-v5"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// newSDK returns a client of Tencent's SDK, which we use for infrequent operations. Its requests go
// through the store's Caller, which sets their URL and signs them.
func newSDK() *sdk.Client {
	nowhere := &url.URL{Scheme: "https", Host: wire.SDKHost}
	c := sdk.NewClient(&sdk.BaseURL{BucketURL: nowhere, ServiceURL: nowhere}, &http.Client{Transport: wire.SDKTransport{}})
	c.Conf.RetryOpt.Count = 1
	c.Conf.ObjectKeySimplifyCheck = false // checkKey validates keys instead
	return c
}

// sdkResponse is the result of an SDK call.
type sdkResponse[Doc any] struct {
	doc    *Doc
	header http.Header
}

// callSDK runs an SDK call through the store's Caller. root is the expected root element of the
// response.
func callSDK[Doc any](ctx context.Context, s *Store, r wire.Request, root string, call func(ctx context.Context) (*Doc, *sdk.Response, error)) (sdkResponse[Doc], error) {
	return wire.Ask(ctx, &s.Calls, r, root, func(ctx context.Context) (sdkResponse[Doc], error) {
		doc, resp, err := call(ctx)
		if err != nil {
			return sdkResponse[Doc]{}, err
		}
		return sdkResponse[Doc]{doc, resp.Header}, nil
	})
}

// serviceTimeout limits the lookup in addRegionHint.
const serviceTimeout = 5 * time.Second

// addRegionHint adds the bucket's actual region to a NoSuchBucket error, which a regional endpoint
// also returns for buckets in other regions. The lookup requires permission to list buckets.
func (s *Store) addRegionHint(ctx context.Context, err error) error {
	var e *store.Error
	if _, _, _, vendors := vendorHost(s.opts.endpoint.Hostname()); !vendors || !errors.As(err, &e) || e.Code != "NoSuchBucket" {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	buckets, failed := s.buckets(ctx)
	if failed != nil {
		return err // fall back to the original error
	}
	for _, b := range buckets {
		if b.Name == s.Bucket && b.Region != s.opts.region {
			e.Hint = "the bucket is in " + wire.Truncate(b.Region, 50) + "; set region=" + wire.Truncate(b.Region, 50)
		}
	}
	return err
}

// Detail implements store.TagACLReader.
func (s *Store) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	if want.Tags {
		tags, err := s.tags(ctx, key)
		if err != nil {
			return nil, err
		}
		m.Tags = tags
	}
	if !want.Access {
		return nil, nil
	}
	access, lost, err := s.access(ctx, key)
	if err != nil {
		return nil, err
	}
	m.Access = access
	return lost, nil
}

func (s *Store) tags(ctx context.Context, key string) (map[string]string, error) {
	out, err := callSDK(ctx, s, wire.Request{Op: "get tags", Key: key}, "Tagging", func(ctx context.Context) (*sdk.ObjectGetTaggingResult, *sdk.Response, error) {
		return s.api.Object.GetTagging(ctx, key)
	})
	if store.CodeOf(err) == "NoSuchTagSet" {
		return nil, nil
	}
	if err != nil || len(out.doc.TagSet) == 0 {
		return nil, err
	}
	tags := make(map[string]string, len(out.doc.TagSet))
	for _, t := range out.doc.TagSet {
		tags[t.Key] = t.Value
	}
	return tags, nil
}

// Predefined grantee groups (https://www.tencentcloud.com/document/product/436/30583). Older
// responses identify the group of all users by the ID anyone.
const (
	everybody    = "http://cam.qcloud.com/groups/global/AllUsers"
	anyone       = "qcs::cam::anyone:anyone"
	everyAccount = "http://cam.qcloud.com/groups/global/AuthenticatedUsers"
)

// access returns an object's canned ACL and any grants that it cannot express. An object without
// its own ACL inherits the bucket's, which is reported as store.AccessUnknown.
func (s *Store) access(ctx context.Context, key string) (store.Access, []store.Loss, error) {
	out, err := callSDK(ctx, s, wire.Request{Op: "get access", Key: key}, "AccessControlPolicy", func(ctx context.Context) (*sdk.ObjectGetACLResult, *sdk.Response, error) {
		return s.api.Object.GetACL(ctx, key)
	})
	if err != nil || out.header.Get("X-Cos-Acl") == "default" {
		return store.AccessUnknown, nil, err
	}
	access := store.AccessPrivate
	var lost []store.Loss
	for _, g := range out.doc.AccessControlList {
		who := g.Grantee
		switch {
		case who == nil || who.URI == "" && who.ID == out.doc.Owner.ID:
			// the SDK fails earlier if Owner is nil
		case (who.URI == everybody || who.ID == anyone) && g.Permission == "READ":
			access = store.AccessPublicRead
		case who.URI == everyAccount && g.Permission == "READ":
			if access == store.AccessPrivate {
				access = store.AccessAuthenticated
			}
		default:
			lost = append(lost, store.Loss{What: "access", Name: wire.Truncate(g.Permission+" of "+who.ID+who.URI, 200), Reason: "no canned ACL is equivalent to this grant"})
		}
	}
	return access, lost, nil
}

// Restore implements store.Restorer. Speeds are Expedited (not for DEEP_ARCHIVE), Standard and Bulk.
func (s *Store) Restore(ctx context.Context, key string, days int, speed string) error {
	r := wire.Request{Op: "restore", Key: key}
	speed = cmp.Or(speed, "Standard")
	switch {
	case days < 1:
		return wire.Permanent(r.Op, key, fmt.Errorf("cannot restore for %d days: the minimum is 1", days))
	case speed != "Expedited" && speed != "Standard" && speed != "Bulk":
		return wire.Permanent(r.Op, key, fmt.Errorf("invalid restore speed %q: COS supports Expedited, Standard and Bulk", wire.Truncate(speed, 50)))
	}
	_, err := wire.Ask(ctx, &s.Calls, r, "", func(ctx context.Context) (*sdk.Response, error) {
		return s.api.Object.PostRestore(ctx, key, &sdk.ObjectRestoreOptions{Days: days, Tier: &sdk.CASJobParameters{Tier: speed}})
	})
	switch store.CodeOf(err) {
	case "RestoreAlreadyInProgress", "RestoreNonArchiveObject":
		return nil
	}
	return err
}

// CreateUpload implements store.MultipartUploader.
func (s *Store) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	if err := s.chooseEncryption(ctx, &opts.Meta); err != nil {
		return "", err
	}
	r := wire.Request{Op: "create upload", Key: key, Header: make(http.Header, 8)}
	if err := s.setMeta(r.Header, &opts.Meta); err != nil {
		return "", wire.Permanent(r.Op, key, err)
	}
	const root = "InitiateMultipartUploadResult"
	out, err := callSDK(ctx, s, r, root, func(ctx context.Context) (*sdk.InitiateMultipartUploadResult, *sdk.Response, error) {
		return s.api.Object.InitiateMultipartUpload(ctx, key, nil)
	})
	switch {
	case err != nil:
		return "", err
	case out.doc.UploadID == "":
		return "", wire.MissingField(r.Op, key, "upload ID")
	}
	if !etagIsMD5(out.header) {
		s.etagOpaque.Store(true) // the bucket has default encryption
	}
	return out.doc.UploadID, nil
}

// ListUploads implements store.MultipartUploader.
func (s *Store) ListUploads(ctx context.Context, key string) ([]store.Upload, error) {
	r, full := wire.Request{Op: "list uploads", Key: key, Bucket: true}, s.Prefix+key
	if err := checkKey(full); err != nil {
		return nil, wire.Permanent(r.Op, key, err)
	}
	return wire.ListUploads(key, full, func(keyMarker, idMarker string) (*wire.UploadsPage, error) {
		in := &sdk.ListMultipartUploadsOptions{EncodingType: "url", Prefix: full, MaxUploads: pageSize, KeyMarker: keyMarker, UploadIDMarker: idMarker}
		out, err := callSDK(ctx, s, r, "ListMultipartUploadsResult", func(ctx context.Context) (*sdk.ListMultipartUploadsResult, *sdk.Response, error) {
			return s.api.Bucket.ListMultipartUploads(ctx, in)
		})
		if err != nil {
			return nil, err
		}
		plain := func(text string) string { return text }
		if out.doc.EncodingType == "url" {
			plain = wire.Unescaped
		}
		page := &wire.UploadsPage{Truncated: out.doc.IsTruncated, NextKey: plain(out.doc.NextKeyMarker), NextID: out.doc.NextUploadIDMarker}
		for _, u := range out.doc.Uploads {
			began, _ := time.Parse(time.RFC3339, u.Initiated) // zero if the time is missing
			page.Uploads = append(page.Uploads, wire.KeyedUpload{Key: plain(u.Key), Upload: store.Upload{ID: u.UploadID, Began: began}})
		}
		return page, nil
	})
}

// AbortUpload implements store.MultipartUploader.
func (s *Store) AbortUpload(ctx context.Context, key, id string) error {
	_, err := wire.Ask(ctx, &s.Calls, wire.Request{Op: "abort upload", Key: key}, "", func(ctx context.Context) (*sdk.Response, error) {
		return s.api.Object.AbortMultipartUpload(ctx, key, wire.EscapeQuery(id))
	})
	return wire.IgnoreNotFound(err)
}
