package s3

import (
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// dialect describes how a vendor's S3-compatible API differs from Amazon's.
type dialect struct {
	scheme string // the URL scheme; "" if it uses s3:// with an endpoint
	vendor string
	host   string // the regional endpoint, with "*" in place of the region
	others string // the suffix of the vendor's other hosts, such as internal endpoints
	source string // the vendor's documentation for these values
	// classes lists the vendor's storage classes and their names in its S3-compatible API.
	classes classes
	// regions maps the region in a host name to the region that signs requests, if they differ.
	regions map[string]string
	// listsOneRegion is set if a regional endpoint lists only the buckets of its region.
	listsOneRegion bool
}

// dialects lists the S3-compatible vendors that require virtual-hosted-style requests or have their
// own URL scheme. All other vendors use s3:// with an endpoint and path-style requests.
var dialects = [...]dialect{
	{
		scheme: "obs", vendor: "Huawei Cloud OBS", host: "obs.*.myhuaweicloud.com", others: ".myhuaweicloud.com",
		source: "https://support.huaweicloud.com/intl/en-us/productdesc-obs/obs_03_0152.html",
		// The native API uses WARM and COLD, but the S3-compatible API uses Amazon's names.
		// The last two are from obs/type.go in https://github.com/huaweicloud/huaweicloud-sdk-go-obs.
		classes: append(threeClasses(class{name: "WARM", word: "STANDARD_IA"}, class{name: "COLD", word: "GLACIER"}),
			class{name: "DEEP_ARCHIVE", tier: store.TierDeepArchive}, class{name: "INTELLIGENT_TIERING", tier: store.TierStandard}),
	},
	{
		scheme: "ks3", vendor: "Kingsoft Cloud KS3", host: "ks3-*.ksyuncs.com", others: ".ksyuncs.com",
		source: "https://docs.ksyun.com/documents/6762",
		// DEEP_IA and DEEP_COLD_ARCHIVE are from service/s3/const.go in the vendor's SDK. The tiers of the
		// last three, and the name COLD_ARCHIVE, are only our belief.
		classes: append(threeClasses(class{name: "STANDARD_IA"}, class{name: "ARCHIVE"}),
			class{name: "DEEP_IA", tier: store.TierCold}, class{name: "COLD_ARCHIVE", tier: store.TierArchive},
			class{name: "DEEP_COLD_ARCHIVE", tier: store.TierDeepArchive}),
		// The vendor's SDK signs for "BEIJING" at ks3-cn-beijing (README.md and internal/signer/v4 in
		// https://github.com/ks3sdklib/aws-sdk-go). The other pairs are from
		// https://github.com/juicedata/juicefs/blob/main/pkg/object/ks3.go.
		regions: map[string]string{
			"cn-beijing": "BEIJING", "cn-shanghai": "SHANGHAI", "cn-guangzhou": "GUANGZHOU", "cn-qingdao": "QINGDAO", "cn-hk-1": "HONGKONG",
			"jr-beijing": "JR_BEIJING", "jr-shanghai": "JR_SHANGHAI", "rus": "RUSSIA", "sgp": "SINGAPORE",
		},
	},
	{
		scheme: "jss", vendor: "JD Cloud OSS", host: "s3.*.jdcloud-oss.com", others: ".jdcloud-oss.com",
		source:  "https://docs.jdcloud.com/cn/object-storage-service/endpoint-using-rulers",
		classes: threeClasses(class{name: "STANDARD_IA"}, class{name: "GLACIER"}),
	},
	{
		vendor: "Alibaba Cloud OSS", host: "s3.oss-*.aliyuncs.com", others: ".aliyuncs.com",
		source:  "https://help.aliyun.com/en/oss/developer-reference/compatibility-with-amazon-s3",
		classes: threeClasses(class{name: "IA", word: "STANDARD_IA"}, class{name: "Archive", word: "GLACIER"}),
	},
	{
		vendor: "Tencent Cloud COS", host: "cos.*.myqcloud.com", others: ".myqcloud.com", listsOneRegion: true,
		source:  "https://www.tencentcloud.com/document/product/436/57456",
		classes: threeClasses(class{name: "STANDARD_IA"}, class{name: "ARCHIVE"}),
	},
	{
		vendor: "Tencent Cloud COS", host: "cos-internal.*.tencentcos.cn", others: ".tencentcos.cn", listsOneRegion: true,
		source:  "https://www.tencentcloud.com/document/product/436/57456",
		classes: threeClasses(class{name: "STANDARD_IA"}, class{name: "ARCHIVE"}),
	},
}

// Schemes returns "s3" and the URL schemes of S3-compatible vendors that have their own.
func Schemes() []string {
	schemes := []string{"s3"}
	for i := range dialects {
		if dialects[i].scheme != "" {
			schemes = append(schemes, dialects[i].scheme)
		}
	}
	return schemes
}

// dialectOf returns the dialect for a scheme or an endpoint's host, or nil if there is none.
func dialectOf(scheme, endpoint string) *dialect {
	host := hostOf(endpoint)
	for i := range dialects {
		d := &dialects[i]
		if d.scheme != "" && d.scheme == scheme || strings.HasSuffix(host, d.others) {
			return d
		}
	}
	return nil
}

func hostOf(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Hostname())
}

// regionOf extracts the region from an endpoint. It returns "" if the host does not match the
// vendor's pattern.
func (d *dialect) regionOf(endpoint string) string {
	before, after, _ := strings.Cut(d.host, "*")
	region, ok := strings.CutPrefix(hostOf(endpoint), before)
	if !ok {
		return ""
	}
	region, ok = strings.CutSuffix(region, after)
	// the region's endpoint on the vendor's internal network
	region = strings.TrimSuffix(region, "-internal")
	if !ok || strings.Contains(region, ".") {
		return ""
	}
	return region
}

// endpointOf returns the vendor's public endpoint for a region, given by either of its names.
func (d *dialect) endpointOf(region string) string {
	for inHost, signing := range d.regions {
		if strings.EqualFold(region, signing) {
			return d.endpointOf(inHost)
		}
	}
	return "https://" + strings.Replace(d.host, "*", region, 1)
}

// complete derives a missing endpoint from the region, or a missing region from the endpoint.
func (d *dialect) complete(l store.Location, o *options) error {
	if o.endpoint == "" && o.region == "" {
		return store.Invalidf(store.FieldRegion, "%s: a region is required, as in %s://%s/?region=REGION for the endpoint %s", l.Plain(), l.Scheme, l.Bucket,
			strings.Replace(d.host, "*", "REGION", 1))
	}
	if host := hostOf(o.endpoint); strings.HasPrefix(host, l.Bucket+".") && strings.HasSuffix(host, d.others) && d.regionOf(o.endpoint) == "" {
		return store.Invalidf(store.FieldEndpoint, "endpoint %q includes the bucket name, which is already in the URL; use %q", o.endpoint, strings.TrimPrefix(host, l.Bucket+"."))
	}
	if o.pathStyle == nil && strings.HasSuffix(hostOf(o.endpoint), ".privatelink.aliyuncs.com") {
		o.pathStyle = new(true) // as for oss://
	}
	if o.endpoint == "" {
		o.endpoint = d.endpointOf(o.region)
	}
	if o.region == "" {
		o.region = d.regionOf(o.endpoint)
	}
	for inHost, signing := range d.regions {
		if o.region == inHost || strings.EqualFold(o.region, signing) {
			o.region = signing
		}
	}
	return nil
}

// Place normalizes a location so that equivalent ones can be compared. It converts a vendor's own
// URL scheme to s3 with an endpoint.
func Place(l store.Location) store.Location {
	if !slices.Contains(Schemes(), l.Scheme) {
		return l
	}
	o, err := parseOptions(l)
	if err != nil || o.dialect == nil {
		return l
	}
	return store.Location{Scheme: "s3", Bucket: l.Bucket, Path: l.Path, Options: url.Values{"endpoint": {o.endpoint}}}
}
