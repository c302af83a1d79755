package s3

import "strings"

// vendor holds what we know in advance about a vendor whose S3-compatible API needs no other
// options. Behavior that this table does not cover is detected from error responses at run time.
type vendor struct {
	name string
	// hosts lists the vendor's endpoint patterns, in which "*" matches the signing region.
	hosts  []string
	region string // the signing region, if the host names do not contain it
	parts  partRules
	// unpacks is set if the server decompresses gzip-encoded objects for clients that do not accept
	// gzip.
	unpacks bool
	source  string // the documentation for these values
}

// rcloneTable is the URL of rclone's S3 provider definitions, which have one file per vendor.
const rcloneTable = "https://github.com/rclone/rclone/tree/v1.75.1/backend/s3/provider"

var vendors = [...]vendor{
	// Acceleration endpoints have no region, so the bucket's region must be configured.
	{name: "Amazon S3", hosts: []string{"s3-accelerate.amazonaws.com", "s3-accelerate.dualstack.amazonaws.com"},
		source: "https://docs.aws.amazon.com/AmazonS3/latest/userguide/transfer-acceleration-getting-started.html"},
	{name: "Amazon S3", hosts: []string{"s3.amazonaws.com", "s3-external-1.amazonaws.com"}, region: "us-east-1", source: "https://docs.aws.amazon.com/general/latest/gr/s3.html"},
	{
		name: "Amazon S3",
		hosts: []string{
			"s3.*.amazonaws.com", "s3-fips.*.amazonaws.com", "s3.dualstack.*.amazonaws.com", "s3-fips.dualstack.*.amazonaws.com", "s3.*.amazonaws.com.cn",
			"s3-*.amazonaws.com", "**.s3.*.vpce.amazonaws.com",
			"s3.*.amazonaws.eu", "s3.dualstack.*.amazonaws.eu", "**.s3.*.vpce.amazonaws.eu",
		},
		source: "https://docs.aws.amazon.com/general/latest/gr/s3.html",
	},
	{name: "Backblaze B2", hosts: []string{"s3.*.backblazeb2.com"}, source: "https://www.backblaze.com/docs/cloud-storage-call-the-s3-compatible-api"},
	{
		name: "Cloudflare R2", hosts: []string{"**.r2.cloudflarestorage.com"},
		region: "auto", unpacks: true, parts: partRules{equal: true}, source: "https://developers.cloudflare.com/r2/api/s3/api/",
	},
	{name: "Wasabi", hosts: []string{"s3.wasabisys.com"}, region: "us-east-1", source: rcloneTable + "/Wasabi.yaml"},
	{name: "Wasabi", hosts: []string{"s3.*.wasabisys.com"}, source: "https://docs.wasabi.com/docs/what-are-the-service-urls-for-wasabis-different-storage-regions"},
	{name: "Google Cloud Storage", hosts: []string{"storage.googleapis.com"}, region: "auto", source: "https://cloud.google.com/storage/docs/aws-simple-migration"},
	{name: "Scaleway", hosts: []string{"s3.*.scw.cloud"}, parts: partRules{maxParts: 1000},
		source: "https://www.scaleway.com/en/docs/object-storage/api-cli/multipart-uploads/"},
	{name: "UCloud US3", hosts: []string{"s3-*.ufileos.com", "internal.s3-*.ufileos.com"}, parts: partRules{size: 8 << 20, equal: true},
		source: "https://github.com/UCloudDoc-Team/ufile/blob/master/s3/s3_introduction.md"},
	{name: "Volcengine TOS", hosts: []string{"tos-s3-*.volces.com", "tos-s3-*.ivolces.com"}, source: "https://github.com/apache/opendal/issues/6549"},
	{name: "OVHcloud", hosts: []string{"s3.*.io.cloud.ovh.net", "s3.*.perf.cloud.ovh.net", "s3.*.io.cloud.ovh.us"},
		source: "https://help.ovhcloud.com/csm/en-public-cloud-storage-s3-location"},
	{name: "Hetzner", hosts: []string{"*.your-objectstorage.com"}, source: "https://docs.hetzner.com/storage/object-storage/overview/"},
	{name: "IDrive e2", hosts: []string{"s3.*.idrivee2.com"}, source: "https://www.idrive.com/s3-storage-e2/e2-endpoint-urls"},
	{name: "IONOS", hosts: []string{"s3.eu-central-1.ionoscloud.com"}, region: "de", source: rcloneTable + "/IONOS.yaml"},
	{name: "IONOS", hosts: []string{"s3.*.ionoscloud.com"}, source: rcloneTable + "/IONOS.yaml"},
	{name: "Fastly", hosts: []string{"*.object.fastlystorage.app"}, source: rcloneTable + "/Fastly.yaml"},
	{name: "Impossible Cloud", hosts: []string{"*.storage.impossibleapi.net"}, source: rcloneTable + "/ImpossibleCloud.yaml"},
	{name: "Intercolo", hosts: []string{"*.i3storage.com"}, source: rcloneTable + "/Intercolo.yaml"},
	{name: "Outscale", hosts: []string{"oos.*.outscale.com"}, source: rcloneTable + "/Outscale.yaml"},
	{name: "Petabox", hosts: []string{"s3.*.petabox.io"}, source: rcloneTable + "/Petabox.yaml"},
	{name: "Qiniu Kodo", hosts: []string{"s3-*.qiniucs.com", "s3.*.qiniucs.com"}, source: rcloneTable + "/Qiniu.yaml"},
	// The main endpoints of the next two are in dialects.
	{name: "JD Cloud OSS", hosts: []string{"s3-internal.*.jdcloud-oss.com", "s3.*.jcloudcs.com", "s3-internal.*.jcloudcs.com"},
		source: "https://docs.jdcloud.com/cn/object-storage-service/endpoint-using-rulers"},
	{name: "Alibaba Cloud OSS", hosts: []string{"**.oss.*.privatelink.aliyuncs.com"},
		source: "https://help.aliyun.com/en/oss/user-guide/access-and-network-overview"},
	{name: "Rabata", hosts: []string{"s3.*.rabata.io"}, source: rcloneTable + "/Rabata.yaml"},
	{name: "RackCorp", hosts: []string{"*.s3.rackcorp.com"}, source: rcloneTable + "/RackCorp.yaml"},
	{name: "Selectel", hosts: []string{"s3.*.storage.selcloud.ru"}, source: rcloneTable + "/Selectel.yaml"},
	{name: "Servercore", hosts: []string{"s3.*.srvstorage.uz", "s3.*.srvstorage.kz"}, source: rcloneTable + "/Servercore.yaml"},
	{name: "Synology C2", hosts: []string{"*.s3.synologyc2.net"}, source: rcloneTable + "/Synology.yaml"},
	{name: "Bizfly Cloud", hosts: []string{"*.ss.bfcplatform.vn"}, source: rcloneTable + "/BizflyCloud.yaml"},
	{name: "Oracle Cloud", hosts: []string{"**.compat.objectstorage.*.oraclecloud.com"}, source: "https://github.com/juicedata/juicefs/blob/main/pkg/object/s3.go"},
}

// vendorOf returns the vendor of an endpoint and its signing region. It returns nil if the endpoint
// is not in the table.
func vendorOf(endpoint string) (v *vendor, region string) {
	host := hostOf(endpoint)
	for i := range vendors {
		v := &vendors[i]
		for _, pattern := range v.hosts {
			if middle, ok := match(pattern, host); ok {
				if v.region != "" {
					middle = v.region
				}
				return v, middle
			}
		}
	}
	return nil, ""
}

// match matches host against a pattern in which "*" matches one label and a leading "**" matches
// any prefix. It also returns the label that "*" matched.
func match(pattern, host string) (middle string, ok bool) {
	if rest, any := strings.CutPrefix(pattern, "**"); any {
		first, _, _ := strings.Cut(rest, "*")
		i := strings.LastIndex(host, first)
		if i < 0 {
			return "", false
		}
		pattern, host = rest, host[i:]
	}
	before, after, wild := strings.Cut(pattern, "*")
	if !wild {
		return "", pattern == host
	}
	rest, ok := strings.CutPrefix(host, before)
	if !ok {
		return "", false
	}
	middle, ok = strings.CutSuffix(rest, after)
	return middle, ok && middle != "" && !strings.Contains(middle, ".")
}
