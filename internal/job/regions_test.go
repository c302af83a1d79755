package job

import (
	"cmp"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestBucketsAreReachedInTheirRegions sends no requests.
func TestBucketsAreReachedInTheirRegions(t *testing.T) {
	for _, c := range []struct{ scheme, options, listed, want string }{ // An empty want means unchanged.
		{"s3", "region=us-east-1", "eu-west-1", "region=eu-west-1"},
		{"s3", "endpoint=s3.amazonaws.com", "eu-west-1", "endpoint=https://s3.eu-west-1.amazonaws.com&region=eu-west-1"},
		{"s3", "endpoint=s3-fips.us-east-1.amazonaws.com", "us-west-2", "endpoint=https://s3-fips.us-west-2.amazonaws.com&region=us-west-2"},
		{"s3", "endpoint=s3-accelerate.amazonaws.com", "us-west-2", "endpoint=https://s3-accelerate.amazonaws.com&region=us-west-2"},
		{"s3", "endpoint=bucket.vpce-1.s3.us-east-1.vpce.amazonaws.com", "us-west-2", ""},
		{"s3", "endpoint=store.invalid", "us-west-2", ""},
		{"obs", "region=cn-north-4", "cn-east-3", "endpoint=https://obs.cn-east-3.myhuaweicloud.com"},
		{"obs", "region=cn-north-4", "store.invalid/", ""},
		{"oss", "endpoint=oss-cn-hangzhou-internal.aliyuncs.com", "oss-cn-hangzhou", ""},
		{"oss", "endpoint=oss-cn-hangzhou-internal.aliyuncs.com", "oss-cn-beijing", "region=cn-beijing"},
		{"oss", "endpoint=oss-accelerate.aliyuncs.com&region=cn-hangzhou", "cn-beijing", "endpoint=oss-accelerate.aliyuncs.com&region=cn-beijing"},
		{"cos", "endpoint=cos.ap-guangzhou.myqcloud.com", "ap-beijing", "region=ap-beijing"},
		{"cos", "region=accelerate", "ap-beijing", ""},
		{"gs", "endpoint=store.invalid", "EU", ""},
	} {
		parse := func(options string) store.Location {
			at, err := store.Parse(c.scheme + "://" + AnyBucket + "/?" + options)
			if err == nil {
				err = Providers().Validate(at)
			}
			if err != nil {
				t.Fatal(err)
			}
			return at
		}
		side := &Side{At: parse(c.options), Region: c.listed}
		if got, want := side.Config().Location, parse(cmp.Or(c.want, c.options)); got.String() != want.String() {
			t.Errorf("%s in region %q is reached at %s, want %s", side.At, c.listed, got, want)
		}
	}
}
