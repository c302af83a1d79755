package s3

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// maxPages is the maximum number of pages to read when listing one upload's parts.
const maxPages = 10000

// CreateUpload implements store.MultipartUploader.
func (s *Store) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (string, error) {
	const op = "create upload"
	if err := s.chooseEncryption(ctx, &opts.Meta); err != nil {
		return "", err
	}
	header := make(http.Header)
	err := s.setMeta(header, &opts.Meta)
	if err == nil {
		err = s.checkKey(http.MethodPost, s.prefix+key)
	}
	if err != nil {
		return "", wire.Permanent(op, key, err)
	}
	// We specify no checksum algorithm. Servers that support it then default to a full-object
	// CRC64NVME
	// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/checking-object-integrity-upload.html),
	// and sending that checksum with each part is optional.
	in := &s3.CreateMultipartUploadInput{Bucket: &s.bucket, Key: aws.String(s.prefix + key)}
	// The time follows with the completion. MinIO would take it for the start of the upload, and remove
	// the upload as stale.
	query := stampRequest(header, store.VersionStamp{ID: s.client.StampOf(ctx).ID})
	out, err := s.api.CreateMultipartUpload(ctx, in, withHeader(header), withQuery(query))
	err = s.wrap(ctx, op, key, err)
	if e, ok := errors.AsType[*store.Error](err); ok && e.Class == store.Permanent && (e.Code == "NotImplemented" || e.Code == "MethodNotAllowed") {
		e.Err = fmt.Errorf("%w: %w", store.ErrNoParts, e.Err) // A header may be the cause, so the next call asks again.
	}
	if err != nil {
		return "", err
	}
	s.noteUploadEncryption(responseHeader(out.ResultMetadata))
	id := aws.ToString(out.UploadId)
	if id == "" {
		return "", wire.MissingField(op, key, "upload ID")
	}
	return id, nil
}

// withHeader returns an option that adds headers to an SDK request before it is signed.
func withHeader(h http.Header) func(*s3.Options) {
	return beforeSigning("brigadeHeader", func(req *smithyhttp.Request) { maps.Copy(req.Header, h) })
}

// beforeSigning returns an option that changes an SDK request. name must be unique within the request.
func beforeSigning(name string, change func(*smithyhttp.Request)) func(*s3.Options) {
	return func(o *s3.Options) {
		o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
			return stack.Build.Add(middleware.BuildMiddlewareFunc(name, func(
				ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler,
			) (middleware.BuildOutput, middleware.Metadata, error) {
				req, ok := in.Request.(*smithyhttp.Request)
				if !ok {
					return middleware.BuildOutput{}, middleware.Metadata{}, fmt.Errorf("unexpected request %T", in.Request)
				}
				change(req)
				return next.HandleBuild(ctx, in)
			}), middleware.After)
		})
	}
}

// ListUploads implements store.MultipartUploader.
func (s *Store) ListUploads(ctx context.Context, key string) ([]store.Upload, error) {
	if s.reads.noUploads.Load() {
		return nil, nil
	}
	full := s.prefix + key
	return wire.ListUploads(key, full, func(keyMarker, idMarker string) (*wire.UploadsPage, error) {
		in := &s3.ListMultipartUploadsInput{Bucket: &s.bucket, Prefix: &full, EncodingType: types.EncodingTypeUrl}
		if keyMarker != "" {
			in.KeyMarker = &keyMarker
		}
		if idMarker != "" {
			in.UploadIdMarker = &idMarker
		}
		out, err := s.api.ListMultipartUploads(ctx, in)
		if err = s.wrap(ctx, "list uploads", key, err); lacksListUploads(err) {
			if keyMarker == "" {
				s.reads.noUploads.Store(true)
			}
			return &wire.UploadsPage{}, nil
		}
		if err != nil {
			return nil, err
		}
		return uploadsPage(out, full), nil
	})
}

// lacksListUploads reports whether err means that the server cannot list uploads, which we treat as
// an empty list. "rclone serve s3" responds with NoSuchUpload, and others with NotImplemented.
func lacksListUploads(err error) bool {
	code := store.CodeOf(err)
	return code == "NoSuchUpload" || code == "NotImplemented" || code == "MethodNotAllowed"
}

// uploadsPage converts an SDK response to a wire.UploadsPage. It allows for servers that claim to
// URL-encode keys but do not.
func uploadsPage(out *s3.ListMultipartUploadsOutput, full string) *wire.UploadsPage {
	plain := func(key *string) string {
		text := aws.ToString(key)
		if text == full || out.EncodingType != types.EncodingTypeUrl {
			return text
		}
		return wire.Unescaped(text)
	}
	page := &wire.UploadsPage{
		Truncated: aws.ToBool(out.IsTruncated), NextKey: plain(out.NextKeyMarker), NextID: aws.ToString(out.NextUploadIdMarker),
	}
	for _, u := range out.Uploads {
		upload := store.Upload{ID: aws.ToString(u.UploadId), Began: aws.ToTime(u.Initiated)}
		page.Uploads = append(page.Uploads, wire.KeyedUpload{Key: plain(u.Key), Upload: upload})
	}
	return page
}

const opUploadPart = "upload part"

// UploadPart implements store.MultipartUploader.
func (s *Store) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	r := request{
		op: opUploadPart, method: http.MethodPut, key: key, header: s.withCustomerKey(make(http.Header, 8)),
		query: wire.PartQuery(n, id),
	}
	resp, err := s.sendBody(ctx, r, body, store.Condition{})
	if err != nil {
		return store.Part{}, err
	}
	if err := s.checkEncrypted(r.op, key, resp.Header); err != nil {
		return store.Part{}, err
	}
	s.noteUploadEncryption(resp.Header)
	return wire.PartOf(r.op, key, n, body.Size, resp.Header.Get("Etag"), s.sumsOf(resp.Header))
}

// ListParts implements store.MultipartUploader.
func (s *Store) ListParts(ctx context.Context, key, id string) ([]store.Part, error) {
	const op = "list parts"
	var parts []store.Part
	in := &s3.ListPartsInput{Bucket: &s.bucket, Key: aws.String(s.prefix + key), UploadId: &id}
	for range maxPages {
		out, err := s.api.ListParts(ctx, in, withHeader(s.customerKey))
		if err != nil {
			return nil, s.wrap(ctx, op, key, err)
		}
		for i := range out.Parts {
			parts, err = appendPart(parts, s.partFrom(&out.Parts[i]))
			if err != nil {
				return nil, wire.Permanent(op, key, err)
			}
		}
		marker := aws.ToString(out.NextPartNumberMarker)
		if !aws.ToBool(out.IsTruncated) || marker == "" || marker == aws.ToString(in.PartNumberMarker) {
			return parts, nil
		}
		in.PartNumberMarker = &marker
	}
	return nil, wire.Permanent(op, key, errors.New("the listing of parts exceeded the maximum number of pages"))
}

// appendPart adds the next entry of a listing to parts.
//
// SeaweedFS keeps every attempt to send a part, and lists them all under the same number
// (https://github.com/seaweedfs/seaweedfs/pull/5460). Any one of them will do: the caller checks it
// like every inherited part, and the request that completes the upload names it by its ETag.
func appendPart(parts []store.Part, next store.Part) ([]store.Part, error) {
	if len(parts) == 0 {
		return append(parts, next), nil
	}
	switch last := parts[len(parts)-1].Number; {
	case next.Number < last:
		return nil, fmt.Errorf("listing out of order: part %d after %d", next.Number, last)
	case next.Number == last:
		return parts, nil
	}
	return append(parts, next), nil
}

func (s *Store) partFrom(p *types.Part) store.Part {
	etag := wire.Unquote(aws.ToString(p.ETag))
	sums := store.Checksums{
		CRC64NVME: wire.DecodeSum(aws.ToString(p.ChecksumCRC64NVME), 8),
		CRC32C:    wire.DecodeSum(aws.ToString(p.ChecksumCRC32C), 4),
		SHA256:    wire.DecodeSum(aws.ToString(p.ChecksumSHA256), 32),
	}
	return store.Part{
		Number: int(aws.ToInt32(p.PartNumber)), Size: aws.ToInt64(p.Size), ETag: etag, Sums: sums.Merge(s.sumsOfETag(etag)),
	}
}

// CompleteUpload implements store.MultipartUploader.
func (s *Store) CompleteUpload(ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions) (store.Object, error) {
	const op = "complete upload"
	in := &s3.CompleteMultipartUploadInput{
		Bucket: &s.bucket, Key: aws.String(s.prefix + key), UploadId: &id, MultipartUpload: &types.CompletedMultipartUpload{},
	}
	for _, p := range parts {
		in.MultipartUpload.Parts = append(in.MultipartUpload.Parts, types.CompletedPart{
			PartNumber: aws.Int32(int32(p.Number)), ETag: aws.String(wire.Quote(p.ETag)),
		})
	}
	if err := wire.BeforeCommit(op, key, &opts); err != nil {
		return store.Object{}, err
	}
	var out *s3.CompleteMultipartUploadOutput
	err := s.onCondition(ctx, &write{writeID: writeID{op: op, key: key}}, opts.Condition, func(c sentCondition) (err error) {
		header := s.withCustomerKey(http.Header{})
		c.set(header)
		stampRequest(header, s.stampOf(ctx, &opts)) // the upload already has the ID
		out, err = s.api.CompleteMultipartUpload(ctx, in, withHeader(header))
		return s.wrap(ctx, op, key, err)
	})
	if store.CodeOf(err) == "InternalError" && !s.aws {
		// Ceph 16.2 responds so to an upload that was aborted or has been completed.
		if _, gone := s.ListParts(ctx, key, id); store.ClassOf(gone) == store.NotFound {
			err = gone
		}
	}
	if err != nil {
		return store.Object{}, uploadConflict(err)
	}
	etag := wire.Unquote(aws.ToString(out.ETag))
	o := store.Object{Key: key, Size: wire.SizeOf(parts), ETag: etag}
	if out.ChecksumType != types.ChecksumTypeComposite {
		o.Sums.CRC64NVME = wire.DecodeSum(aws.ToString(out.ChecksumCRC64NVME), 8)
		o.Sums.CRC32C = wire.DecodeSum(aws.ToString(out.ChecksumCRC32C), 4)
	}
	s.noteUploadEncryption(responseHeader(out.ResultMetadata))
	if s.writes.Options.SSE != "" && !s.encryptsUploads.Load() {
		s.ignoresSSE.Store(true)
	}
	o.Sums = o.Sums.Merge(s.sumsOfETag(etag))
	return o, nil
}

// responseHeader returns the raw headers of an SDK response, or nil.
func responseHeader(m middleware.Metadata) http.Header {
	if resp, ok := awsmiddleware.GetRawResponse(m).(*smithyhttp.Response); ok {
		return resp.Header
	}
	return nil
}

// AbortUpload implements store.MultipartUploader.
func (s *Store) AbortUpload(ctx context.Context, key, id string) error {
	_, err := s.api.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{
		Bucket: &s.bucket, Key: aws.String(s.prefix + key), UploadId: &id,
	})
	return wire.IgnoreNotFound(s.wrap(ctx, "abort upload", key, err))
}
