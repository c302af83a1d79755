package oss

import (
	"context"
	"fmt"
	"net/http"

	sdk "github.com/aliyun/alibabacloud-oss-go-sdk-v2/oss"
	signing "github.com/aliyun/alibabacloud-oss-go-sdk-v2/oss/credentials"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// newSDK returns a client of the OSS SDK, which we use for infrequent operations. Its requests go
// through the store's Caller, which sets their URL and signs them.
func newSDK() *sdk.Client {
	return sdk.NewClient(&sdk.Config{
		Endpoint: sdk.Ptr("https://" + wire.SDKHost), HttpClient: wire.SDKTransport{},
		CredentialsProvider: signing.NewAnonymousCredentialsProvider(), RetryMaxAttempts: sdk.Ptr(1),
	})
}

// callSDK runs an SDK method through the store's Caller. root is the expected root element of the
// response.
func callSDK[In, Out any](
	ctx context.Context, s *Store, r wire.Request, root string, method func(context.Context, *In, ...func(*sdk.Options)) (*Out, error), in *In,
) (*Out, error) {
	return wire.Ask(ctx, &s.Calls, r, root, func(ctx context.Context) (*Out, error) { return method(ctx, in) })
}

// Detail implements store.TagACLReader.
func (s *Store) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	full := s.Prefix + key
	if want.Tags {
		out, err := callSDK(ctx, s, wire.Request{Op: "get tags", Key: key}, "Tagging", s.api.GetObjectTagging, &sdk.GetObjectTaggingRequest{Bucket: &s.Bucket, Key: &full})
		if err != nil {
			return nil, err
		}
		if len(out.Tags) > 0 {
			m.Tags = make(map[string]string, len(out.Tags))
		}
		for _, t := range out.Tags {
			m.Tags[sdk.ToString(t.Key)] = sdk.ToString(t.Value)
		}
	}
	if !want.Access {
		return nil, nil
	}
	out, err := callSDK(ctx, s, wire.Request{Op: "get ACL", Key: key}, "AccessControlPolicy", s.api.GetObjectAcl, &sdk.GetObjectAclRequest{Bucket: &s.Bucket, Key: &full})
	if err != nil {
		return nil, err
	}
	switch access := store.Access(sdk.ToString(out.ACL)); access {
	case store.AccessPrivate, store.AccessPublicRead, store.AccessPublicWrite:
		m.Access = access
	case "default": // inherited from the bucket
	default:
		return []store.Loss{{What: "access", Name: wire.Truncate(string(access), 100), Reason: "no canned ACL is equivalent to this grant"}}, nil
	}
	return nil, nil
}

// maxRestoreDays is the maximum number of days that a restored object stays readable
// (https://www.alibabacloud.com/help/en/oss/developer-reference/restoreobject).
const maxRestoreDays = 365

// Restore implements store.Restorer. days and speed are adapted to the object's class.
func (s *Store) Restore(ctx context.Context, key string, days int, speed string) error {
	r := wire.Request{Op: "restore", Key: key}
	if days < 1 || days > maxRestoreDays {
		return wire.Permanent(r.Op, key, fmt.Errorf("cannot restore for %d days: OSS allows 1 to %d", days, maxRestoreDays))
	}
	order, err := s.restoreRequest(ctx, key, days, speed)
	if err != nil {
		return err
	}
	full := s.Prefix + key
	in := &sdk.RestoreObjectRequest{Bucket: &s.Bucket, Key: &full, RestoreRequest: order}
	_, err = callSDK(ctx, s, r, "", s.api.RestoreObject, in)
	// the latter means that the object is not archived
	if code := store.CodeOf(err); code == "RestoreAlreadyInProgress" || code == "OperationNotSupported" {
		return nil
	}
	return err
}

// maxArchiveDays is the longest restore of an object of the class Archive
// (https://www.alibabacloud.com/help/en/oss/support/0016-00000708).
const maxArchiveDays = 7

// restoreRequest returns the nearest request that OSS accepts for the object. It stats the object
// only if that depends on its class.
func (s *Store) restoreRequest(ctx context.Context, key string, days int, speed string) (*sdk.RestoreRequest, error) {
	if speed != "" || days > maxArchiveDays {
		o, err := s.statObject(ctx, "restore", key, "")
		if err != nil {
			return nil, err
		}
		switch class := o.Meta.Class.Name; {
		case class == "Archive": // It has one speed (https://www.alibabacloud.com/help/en/oss/support/0016-00000714).
			days, speed = min(days, maxArchiveDays), ""
		case class == "DeepColdArchive" && speed == "Bulk": // Standard is its lowest speed.
			speed = "Standard"
		}
	}
	order := &sdk.RestoreRequest{Days: int32(days)} //nolint:gosec // at most maxRestoreDays
	if speed != "" {
		order.Tier = &speed
	}
	return order, nil
}

// CreateUpload implements store.MultipartUploader.
func (s *Store) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	if err := s.chooseEncryption(ctx, &opts.Meta); err != nil {
		return "", err
	}
	r, full := wire.Request{Op: "create upload", Key: key, Header: make(http.Header, 8)}, s.Prefix+key
	if err := s.setUploadMeta(r.Header, &opts.Meta); err != nil {
		return "", wire.Permanent(r.Op, key, err)
	}
	in := &sdk.InitiateMultipartUploadRequest{Bucket: &s.Bucket, Key: &full, DisableAutoDetectMimeType: true}
	out, err := callSDK(ctx, s, r, "InitiateMultipartUploadResult", s.api.InitiateMultipartUpload, in)
	switch {
	case err != nil:
		return "", err
	case sdk.ToString(out.UploadId) == "":
		return "", wire.MissingField(r.Op, key, "upload ID")
	}
	return *out.UploadId, nil
}

// ListUploads implements store.MultipartUploader.
func (s *Store) ListUploads(ctx context.Context, key string) ([]store.Upload, error) {
	r, full := wire.Request{Op: "list uploads", Key: key, Bucket: true}, s.Prefix+key
	if err := checkKey(full); err != nil {
		return nil, wire.Permanent(r.Op, key, err)
	}
	return wire.ListUploads(key, full, func(keyMarker, idMarker string) (*wire.UploadsPage, error) {
		in := &sdk.ListMultipartUploadsRequest{Bucket: &s.Bucket, Prefix: &full, EncodingType: sdk.Ptr("url"), MaxUploads: pageSize}
		if keyMarker != "" {
			in.KeyMarker, in.UploadIdMarker = &keyMarker, &idMarker
		}
		out, err := callSDK(ctx, s, r, "ListMultipartUploadsResult", s.api.ListMultipartUploads, in)
		if err != nil {
			return nil, err
		}
		page := &wire.UploadsPage{Truncated: out.IsTruncated, NextKey: sdk.ToString(out.NextKeyMarker), NextID: sdk.ToString(out.NextUploadIdMarker)}
		for _, u := range out.Uploads {
			upload := store.Upload{ID: sdk.ToString(u.UploadId), Began: sdk.ToTime(u.Initiated)}
			page.Uploads = append(page.Uploads, wire.KeyedUpload{Key: sdk.ToString(u.Key), Upload: upload})
		}
		return page, nil
	})
}

// AbortUpload implements store.MultipartUploader.
func (s *Store) AbortUpload(ctx context.Context, key, id string) error {
	full := s.Prefix + key
	in := &sdk.AbortMultipartUploadRequest{Bucket: &s.Bucket, Key: &full, UploadId: &id}
	_, err := callSDK(ctx, s, wire.Request{Op: "abort upload", Key: key}, "", s.api.AbortMultipartUpload, in)
	return wire.IgnoreNotFound(err)
}
