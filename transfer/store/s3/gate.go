package s3

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// This file has the requests with which a switch examines a server behind a gate. None changes anything.

// gateHeader is in every response of the gate in deploy/haproxy.
const gateHeader = "Brigade-Gate"

// MarkedByGate reports whether the store's responses come through a gate that identifies itself.
func (s *Store) MarkedByGate(ctx context.Context) (bool, error) {
	const op = "check for a gate"
	resp, refused, err := s.exchange(ctx, request{op: op, method: http.MethodHead, bucket: true})
	switch {
	case err != nil:
		return false, s.wrap(ctx, op, "", err)
	case refused != nil:
		return refused.header.Get(gateHeader) != "", nil
	}
	return resp.Header.Get(gateHeader) != "", resp.Body.Close()
}

// ProbeWrite aborts an upload that does not exist, which a gate takes for a write. It returns nil once the
// server has responded, even with a denial.
func (s *Store) ProbeWrite(ctx context.Context) error {
	const op, name = "probe for a gate", "brigade-gate-probe"
	resp, refused, err := s.exchange(ctx, request{op: op, method: http.MethodDelete, key: name, query: "uploadId=" + name})
	switch {
	case err != nil:
		return s.wrap(ctx, op, "", err)
	case refused == nil:
		return resp.Body.Close()
	case refused.status >= http.StatusBadGateway: // A gate may reject writes instead of holding them.
		return s.classify(op, "", refused)
	}
	return nil
}

// OpenUpload is an unfinished multipart upload of any client.
type OpenUpload struct {
	Key, ID string        // Key includes the store's prefix
	Age     time.Duration // by the server's clock, to within a second
}

// OpenUploads lists the unfinished uploads of the whole bucket. MinIO adds those of other buckets, and some
// that have ended. The error is errors.ErrUnsupported if the server cannot list uploads.
func (s *Store) OpenUploads(ctx context.Context) (uploads []OpenUpload, _ error) {
	const op = "list uploads"
	in := &s3.ListMultipartUploadsInput{Bucket: &s.bucket}
	for range maxPages {
		out, err := s.api.ListMultipartUploads(ctx, in)
		err = s.wrap(ctx, op, "", err)
		if lacksListUploads(err) {
			return nil, wire.Permanent(op, "", errors.ErrUnsupported)
		}
		if err != nil {
			return nil, err
		}
		for _, u := range out.Uploads {
			uploads = append(uploads, OpenUpload{aws.ToString(u.Key), aws.ToString(u.UploadId), ageIn(out.ResultMetadata, u.Initiated)})
		}
		if !aws.ToBool(out.IsTruncated) || aws.ToString(out.NextUploadIdMarker) == aws.ToString(in.UploadIdMarker) {
			return uploads, nil
		}
		in.KeyMarker, in.UploadIdMarker = out.NextKeyMarker, out.NextUploadIdMarker
	}
	return nil, wire.Permanent(op, "", errors.New("the listing of uploads exceeded the maximum number of pages"))
}

// UploadIdle returns how long ago an upload began or last received a part. An upload that the bucket does
// not have is an error of class NotFound.
func (s *Store) UploadIdle(ctx context.Context, u OpenUpload) (time.Duration, error) {
	idle, in := u.Age, &s3.ListPartsInput{Bucket: &s.bucket, Key: &u.Key, UploadId: &u.ID}
	for range maxPages {
		out, err := s.api.ListParts(ctx, in)
		if err != nil {
			return 0, s.wrap(ctx, "list parts", u.Key, err)
		}
		for i := range out.Parts {
			idle = min(idle, ageIn(out.ResultMetadata, out.Parts[i].LastModified))
		}
		if !aws.ToBool(out.IsTruncated) || aws.ToString(out.NextPartNumberMarker) == aws.ToString(in.PartNumberMarker) {
			break
		}
		in.PartNumberMarker = out.NextPartNumberMarker
	}
	return idle, nil
}

// ageIn returns how long before a response a time in it was.
func ageIn(response middleware.Metadata, at *time.Time) time.Duration {
	now, dated := awsmiddleware.GetServerTime(response)
	if !dated {
		now = time.Now()
	}
	return max(now.Sub(aws.ToTime(at)), 0)
}
