package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// CanCopyFrom implements store.Copier. Objects with a customer key are streamed, because a server-side
// copy of them has no checksum to verify.
func (s *Store) CanCopyFrom(src store.Source) bool {
	other, ok := src.(*Store)
	return ok && s.customerKey == nil && other.customerKey == nil && other.client.Connection() == s.client.Connection() &&
		other.identity == s.identity && other.creds.given() == s.creds.given()
}

// CopyLimit implements store.Copier.
func (s *Store) CopyLimit() int64 { return maxPartSize }

// Copy implements store.Copier. The copy keeps the source's metadata if opts.Meta equals from.Meta,
// or if from.Meta is nil and opts.Meta is empty. It keeps the source's tags unless opts.Meta has
// tags. The storage class always comes from opts.Meta.
func (s *Store) Copy(ctx context.Context, src store.Source, from store.Object, key string, opts store.PutOptions) (store.Object, error) {
	const op = "copy"
	if err := s.chooseEncryption(ctx, &opts.Meta); err != nil {
		return store.Object{}, err
	}
	source, err := s.copySource(src, from, key)
	header := make(http.Header)
	if err == nil {
		err = userMetadata().Set(header, &opts.Meta)
	}
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	in := &s3.CopyObjectInput{
		Bucket: &s.bucket, Key: aws.String(s.prefix + key), CopySource: &source, MetadataDirective: types.MetadataDirectiveCopy,
	}
	if from.ETag != "" {
		in.CopySourceIfMatch = aws.String(wire.Quote(from.ETag))
	}
	// Some servers ignore the header for a redirect unless the metadata is replaced.
	if wire.ReplacesMeta(from.Meta, opts) || opts.Meta.Redirect != "" {
		in.MetadataDirective = types.MetadataDirectiveReplace
	} else {
		header = make(http.Header)
	}
	s.setDetails(header, &opts.Meta)
	stampRequest(header, s.stampOf(ctx, &opts))
	if len(opts.Meta.Tags) > 0 {
		in.TaggingDirective = types.TaggingDirectiveReplace
	}
	var out *s3.CopyObjectOutput
	err = s.onCondition(ctx, &write{writeID: writeID{op: op, key: key}}, opts.Condition, func(c sentCondition) (err error) {
		own := header.Clone()
		c.set(own)
		out, err = s.api.CopyObject(ctx, in, withHeader(own))
		return s.wrap(ctx, op, key, err)
	})
	if store.ClassOf(err) == store.Precondition && !s.aws &&
		(opts.Condition == store.Condition{} || s.conditionHolds(ctx, op, key, opts.Condition) == nil) {
		err = s.blameSourceCondition(ctx, src, from, err)
	}
	if err != nil {
		return store.Object{}, err
	}
	if out.CopyObjectResult == nil {
		return store.Object{}, wire.Permanent(op, key, errors.New("the server returned no copy result"))
	}
	r := out.CopyObjectResult
	o := store.Object{
		Key: key, Kind: from.Kind, Size: from.Size, Target: from.Target,
		ETag: wire.Unquote(aws.ToString(r.ETag)), ModTime: aws.ToTime(r.LastModified).UTC(),
	}
	if r.ChecksumType != types.ChecksumTypeComposite {
		o.Sums.CRC64NVME = wire.DecodeSum(aws.ToString(r.ChecksumCRC64NVME), 8)
		o.Sums.CRC32C = wire.DecodeSum(aws.ToString(r.ChecksumCRC32C), 4)
		o.Sums.SHA256 = wire.DecodeSum(aws.ToString(r.ChecksumSHA256), 32)
		o.Sums.CRC32 = wire.DecodeSum(aws.ToString(r.ChecksumCRC32), 4)
		o.Sums.SHA1 = wire.DecodeSum(aws.ToString(r.ChecksumSHA1), 20)
	}
	s.noteEncryption(responseHeader(out.ResultMetadata))
	o.Sums = o.Sums.Merge(s.sumsOfETag(o.ETag))
	return o, nil
}

// blameSourceCondition makes a failed precondition permanent if the source of the copy has not
// changed, so that the caller streams the object instead. Swift 2.30 and SeaweedFS 4.18 reject the
// ETag of a source that was uploaded in parts.
func (s *Store) blameSourceCondition(ctx context.Context, src store.Source, from store.Object, err error) error {
	e, ok := errors.AsType[*store.Error](err)
	if ok && e.Class == store.Precondition && e.Status != 0 && !s.aws && from.ETag != "" && src.(*Store).hasETag(ctx, from.Key, from.ETag) {
		e.Class = store.Permanent
		s.workAround("the server rejects the ETag of some sources of a copy, so those objects are downloaded and uploaded")
	}
	return err
}

// copySource validates both keys and returns the value of the x-amz-copy-source header.
func (s *Store) copySource(src store.Source, from store.Object, key string) (string, error) {
	other, err := wire.CopySource[*Store](src)
	if err != nil {
		return "", err
	}
	if err := s.checkKey(http.MethodPut, s.prefix+key); err != nil {
		return "", err
	}
	if err := other.checkKey(http.MethodGet, other.prefix+from.Key); err != nil {
		return "", err
	}
	return wire.EscapePath(other.bucket + "/" + other.prefix + from.Key), nil
}

// CopyPart implements store.Copier.
func (s *Store) CopyPart(ctx context.Context, c store.PartCopy) (store.Part, error) {
	const op = "copy part"
	source, err := s.copySource(c.Source, c.From, c.Key)
	if err != nil {
		return store.Part{}, wire.Permanent(op, c.Key, err)
	}
	in := &s3.UploadPartCopyInput{
		Bucket: &s.bucket, Key: aws.String(s.prefix + c.Key), UploadId: &c.Upload, PartNumber: aws.Int32(int32(c.Number)),
		CopySource: &source, CopySourceRange: aws.String(fmt.Sprintf("bytes=%d-%d", c.Offset, c.Offset+c.Length-1)),
	}
	if c.From.ETag != "" {
		in.CopySourceIfMatch = aws.String(wire.Quote(c.From.ETag))
	}
	out, err := s.api.UploadPartCopy(ctx, in)
	if err != nil {
		return store.Part{}, s.blameSourceCondition(ctx, c.Source, c.From, s.wrap(ctx, op, c.Key, err))
	}
	if out.CopyPartResult == nil {
		return store.Part{}, wire.Permanent(op, c.Key, errors.New("the server returned no copy result"))
	}
	s.noteConfirmed(responseHeader(out.ResultMetadata))
	r := out.CopyPartResult
	etag := wire.Unquote(aws.ToString(r.ETag))
	sums := store.Checksums{CRC64NVME: wire.DecodeSum(aws.ToString(r.ChecksumCRC64NVME), 8)}
	return store.Part{Number: c.Number, Size: c.Length, ETag: etag, Sums: sums.Merge(s.sumsOfETag(etag))}, nil
}
