package s3

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"net/netip"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.BucketCreator = (*Store)(nil)

// The rules for the names of new buckets
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html). We believe, but
// have not confirmed, that --table-s3 is reserved and that servers reject a hyphen next to a dot.
var (
	newBucketName = lazyre.New(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)
	reservedByAWS = lazyre.New(`^(xn--|sthree-|amzn-s3-demo-)|(-s3alias|--ol-s3|\.mrap|--table-s3)$`)
	// inAccountNamespace matches PREFIX-ACCOUNT-REGION-an; see CreateBucketInput.BucketNamespace in the SDK.
	inAccountNamespace = lazyre.New(`-[0-9]{12}-` + amazonRegion + `-an$`)
)

// CheckBucketName implements store.BucketNameChecker.
func (s *Store) CheckBucketName() error {
	name := s.bucket
	if !newBucketName.MatchString(name) || strings.Contains(name, "..") || strings.Contains(name, ".-") || strings.Contains(name, "-.") {
		return fmt.Errorf("invalid bucket name %q: use 3 to 63 lowercase letters, digits, hyphens and dots, "+
			"with a letter or digit at both ends and around each dot", name)
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return fmt.Errorf("invalid bucket name %q: it cannot be an IP address", name)
	}
	if affix := reservedByAWS.FindString(name); s.aws && affix != "" {
		return fmt.Errorf("invalid bucket name %q: Amazon S3 reserves %q", name, affix)
	}
	return nil
}

// BucketExists implements store.BucketCreator
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_HeadBucket.html).
func (s *Store) BucketExists(ctx context.Context) (bool, error) {
	resp, err := s.do(ctx, request{op: "check", method: http.MethodHead, bucket: true})
	if err == nil {
		wire.DrainAndClose(resp.Body)
		return true, nil
	}
	if status := store.StatusOf(err); status != 0 && status != http.StatusNotFound && !store.Retryable(err) {
		// A response to HEAD has no error code, and credentials may be limited to the prefix.
		_, err = s.Check(ctx)
	}
	return wire.BucketFound(wire.FirstContact(err))
}

// CreateBucket implements store.BucketCreator
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_CreateBucket.html).
func (s *Store) CreateBucket(ctx context.Context, opts store.BucketOptions) error {
	create := func(document string) error {
		r := request{op: store.OpCreateBucket, header: http.Header{}}
		if opts.ObjectLock {
			r.header.Set("X-Amz-Bucket-Object-Lock-Enabled", "true")
		}
		if inAccountNamespace.MatchString(s.bucket) {
			r.header.Set("X-Amz-Bucket-Namespace", string(types.BucketNamespaceAccountRegional))
		}
		return s.putToBucket(ctx, r, "application/xml", []byte(document))
	}
	if s.region == defaultRegion || s.region == "auto" { // Neither is a valid location constraint.
		return create("")
	}
	err := create(`<CreateBucketConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><LocationConstraint>` +
		html.EscapeString(s.region) + `</LocationConstraint></CreateBucketConfiguration>`)
	otherRegion := store.StatusOf(err) == http.StatusBadRequest && s.currentRegion() != s.region
	if !s.aws && (otherRegion || store.CodeOf(err) == "InvalidLocationConstraint") {
		// We believe that such a server takes the location from the endpoint.
		return create("")
	}
	return err
}
