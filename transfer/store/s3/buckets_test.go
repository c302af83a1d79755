package s3

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestServiceURLs sends no requests.
func TestServiceURLs(t *testing.T) {
	for raw, want := range map[string]string{
		"s3://?region=eu-west-1":                             "https://s3.eu-west-1.amazonaws.com",
		"obs://?region=cn-north-4":                           "https://obs.cn-north-4.myhuaweicloud.com",
		"s3://?endpoint=store.invalid:9000&path_style=false": "https://store.invalid:9000",
	} {
		at, err := store.Parse(raw)
		if err != nil {
			t.Fatal(err)
		}
		s, err := openService(t.Context(), store.Config{Location: at, Credentials: store.Credentials{AccessKey: "a", SecretKey: "s"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.base.String(); got != want {
			t.Errorf("the service of %s is %s, want %s", raw, got, want)
		}
	}
}

func TestBucketListWarnings(t *testing.T) {
	for raw, want := range map[string]int{
		"s3://?endpoint=cos.ap-beijing.myqcloud.com":    1,
		"cos://?endpoint=cos.ap-beijing.myqcloud.com":   0,
		"s3://?endpoint=s3.oss-cn-beijing.aliyuncs.com": 0,
		"s3://?region=eu-west-1":                        0,
	} {
		at, err := store.Parse(raw)
		if got := BucketListWarnings(at); err != nil || len(got) != want {
			t.Errorf("BucketListWarnings(%s) = %q, %v; want %d warnings", raw, got, err, want)
		}
	}
}
