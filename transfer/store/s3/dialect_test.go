package s3

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestDialects: where requests go, by the URL alone, and which region they are signed for.
func TestDialects(t *testing.T) {
	for _, tc := range []struct{ url, base, region string }{
		{"obs://photos/a/?region=cn-north-4", "https://photos.obs.cn-north-4.myhuaweicloud.com", "cn-north-4"},
		{"obs://photos/?endpoint=obs.cn-north-4.myhuaweicloud.com", "https://photos.obs.cn-north-4.myhuaweicloud.com", "cn-north-4"},
		{"obs://photos/?endpoint=obs.example.com&region=r1", "https://photos.obs.example.com", "r1"},
		{"obs://photos/?endpoint=http://127.0.0.1:9000&region=r1", "http://127.0.0.1:9000/photos", "r1"},
		{"obs://photos/?region=r1&path_style=true&endpoint=obs.example.com", "https://obs.example.com/photos", "r1"},
		{"ks3://photos/?region=cn-beijing", "https://photos.ks3-cn-beijing.ksyuncs.com", "BEIJING"},
		{"ks3://photos/?endpoint=https://ks3-cn-beijing-internal.ksyuncs.com&region=cn-beijing", "https://photos.ks3-cn-beijing-internal.ksyuncs.com", "BEIJING"},
		{"ks3://photos/?region=BEIJING", "https://photos.ks3-cn-beijing.ksyuncs.com", "BEIJING"},
		{"ks3://photos/?region=JR_SHANGHAI", "https://photos.ks3-jr-shanghai.ksyuncs.com", "JR_SHANGHAI"},
		{"s3://photos/?endpoint=ks3-sgp-internal.ksyuncs.com", "https://photos.ks3-sgp-internal.ksyuncs.com", "SINGAPORE"},
		{"ks3://photos/?region=cn-new", "https://photos.ks3-cn-new.ksyuncs.com", "cn-new"},
		{"jss://photos/?region=cn-north-1", "https://photos.s3.cn-north-1.jdcloud-oss.com", "cn-north-1"},
		{"jss://photos/?endpoint=s3-internal.cn-east-2.jdcloud-oss.com", "https://photos.s3-internal.cn-east-2.jdcloud-oss.com", "cn-east-2"},
		{"s3://photos/?endpoint=s3.cn-north-1.jcloudcs.com", "https://s3.cn-north-1.jcloudcs.com/photos", "cn-north-1"},
		{"s3://photos/?endpoint=s3.cn-east-1.qiniucs.com", "https://s3.cn-east-1.qiniucs.com/photos", "cn-east-1"},
		{"s3://photos/?endpoint=ep-1.oss.cn-beijing.privatelink.aliyuncs.com", "https://ep-1.oss.cn-beijing.privatelink.aliyuncs.com/photos", "cn-beijing"},
		{"s3://photos/?endpoint=s3.cn-north-1.jdcloud-oss.com", "https://photos.s3.cn-north-1.jdcloud-oss.com", "cn-north-1"},
		{"s3://photos/?endpoint=https://s3.oss-cn-hangzhou.aliyuncs.com", "https://photos.s3.oss-cn-hangzhou.aliyuncs.com", "cn-hangzhou"},
		{"s3://photos-125/?endpoint=cos.ap-beijing.myqcloud.com", "https://photos-125.cos.ap-beijing.myqcloud.com", "ap-beijing"},
		{"s3://photos-125/?endpoint=cos-internal.ap-beijing.tencentcos.cn", "https://photos-125.cos-internal.ap-beijing.tencentcos.cn", "ap-beijing"},
		{"s3://photos/?endpoint=https://s3.example.com&region=r1", "https://s3.example.com/photos", "r1"},
		{"s3://photos/?region=eu-west-1", "https://photos.s3.eu-west-1.amazonaws.com", "eu-west-1"},
	} {
		l, err := store.Parse(tc.url)
		if err != nil {
			t.Fatal(err)
		}
		s, err := open(t.Context(), store.Config{Location: l, Credentials: store.Credentials{AccessKey: "a", SecretKey: "s"}})
		if err != nil {
			t.Errorf("open(%s) error = %v, want nil", tc.url, err)
			continue
		}
		if got := strings.TrimSuffix(s.base.String(), "/"); got != tc.base || s.region != tc.region {
			t.Errorf("%s goes to %s of %q, want %s of %q", tc.url, got, s.region, tc.base, tc.region)
		}
	}
}

// TestDialectMistakes: what a URL of a vendor lacks or has too much of is told before anything is sent.
func TestDialectMistakes(t *testing.T) {
	for url, want := range map[string]string{
		"obs://photos/": "a region is required, as in obs://photos/?region=REGION",
		"ks3://photos/?endpoint=photos.ks3-cn-beijing.ksyuncs.com": `includes the bucket name, which is already in the URL; use "ks3-cn-beijing.ksyuncs.com"`,
		"jss://photos/?regoin=x":                                   "did you mean",
		`jss://photos/?region=x%5C`:                                "invalid region",
		"jss:///?region=cn-north-1":                                "the bucket name is missing",
	} {
		l, err := store.Parse(url)
		if err != nil {
			t.Fatal(err)
		}
		if err := Validate(l); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", url, err, want)
		}
	}
	l, err := store.Parse("obs://photos/?region=cn-north-4")
	if err != nil {
		t.Fatal(err)
	}
	_, err = open(t.Context(), store.Config{Location: l})
	if store.ClassOf(err) != store.Misconfigured || !strings.Contains(err.Error(), "need an access key") {
		t.Errorf("without credentials: %v", err)
	}
}
