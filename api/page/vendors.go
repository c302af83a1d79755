package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
)

// vendor is a store by the name that its users know. Its texts are English, and have translations.
type vendor struct {
	ID, Name string
	provider string
	domains  string // the ends of its host names, separated by spaces, if the provider does not identify the vendor
	endpoint string // an example; if set, the vendor needs an endpoint
	region   string // an example; if set, the form asks for a region

	accessKey, secretKey string // the vendor's own labels, if they differ from the usual ones
}

const s3Compatible = "S3-compatible"

func vendors() []vendor {
	return []vendor{
		{ID: "minio", Name: "MinIO", provider: "s3", endpoint: "https://minio.example.com:9000"},
		{ID: "s3", Name: "Amazon S3", provider: "s3", domains: ".amazonaws.com .amazonaws.eu", region: "us-east-1"},
		{ID: "ceph", Name: "Ceph", provider: "s3", endpoint: "https://rgw.example.com"},
		{ID: "r2", Name: "Cloudflare R2", provider: "s3", domains: ".r2.cloudflarestorage.com", endpoint: "https://ACCOUNT.r2.cloudflarestorage.com"},
		{ID: "b2", Name: "Backblaze B2", provider: "s3", domains: ".backblazeb2.com", endpoint: "https://s3.us-west-004.backblazeb2.com"},
		{ID: "wasabi", Name: "Wasabi", provider: "s3", domains: ".wasabisys.com", endpoint: "https://s3.eu-central-1.wasabisys.com"},
		{ID: "gs", Name: "Google Cloud Storage", provider: "gs", accessKey: "Service account's email address", secretKey: "Contents of its JSON key file"},
		{ID: "azblob", Name: "Azure Blob Storage", provider: "azblob", accessKey: "Storage account", secretKey: "Account key or SAS token"},
		{ID: "oss", Name: "Alibaba Cloud OSS", provider: "oss", region: "cn-hangzhou"},
		{ID: "cos", Name: "Tencent Cloud COS", provider: "cos", region: "ap-guangzhou"},
		{ID: "obs", Name: "Huawei Cloud OBS", provider: "obs", region: "cn-north-4"},
		{ID: "bos", Name: "Baidu Cloud BOS", provider: "bos", region: "bj"},
		{ID: "kodo", Name: "Qiniu Kodo", provider: "kodo"},
		{ID: "ks3", Name: "Kingsoft Cloud KS3", provider: "ks3", region: "cn-beijing"},
		{ID: "jss", Name: "JD Cloud", provider: "jss", region: "cn-north-1"},
		{ID: "uss", Name: "UPYUN USS", provider: "uss", accessKey: "Operator's name", secretKey: "Operator's password"},
		{ID: "other", Name: s3Compatible, provider: "s3", endpoint: "https://s3.example.com"},
	}
}

// vendorByID returns the zero vendor if the ID is unknown.
func vendorByID(id string) vendor {
	all := vendors()
	if i := slices.IndexFunc(all, func(v vendor) bool { return v.ID == id }); i >= 0 {
		return all[i]
	}
	return vendor{}
}

// selfHosted reports whether neither the provider nor the endpoint of a remote identifies the vendor.
func (v vendor) selfHosted() bool { return v.endpoint != "" && v.domains == "" }

// vendorOf returns the vendor of a remote. It relies on the remote's label only for a self-hosted server.
func vendorOf(d client.RemoteDefinition) vendor {
	if d.Provider != "s3" || d.Endpoint == "" {
		return cmp.Or(vendorByID(d.Provider), vendor{ID: d.Provider, Name: d.Provider, provider: d.Provider})
	}
	host := d.Endpoint
	if u, err := url.Parse(host); err == nil && u.Host != "" {
		host = u.Hostname()
	}
	isInDomain := func(domain string) bool { return strings.HasSuffix(host, domain) }
	for _, v := range vendors() {
		if slices.ContainsFunc(strings.Fields(v.domains), isInDomain) {
			return v
		}
	}
	if v := vendorByID(d.Vendor); v.selfHosted() {
		return v
	}
	return vendorByID("other")
}

// vendorNames lets a template name the vendor of a remote.
type vendorNames struct{}

// Vendor returns the English name of a remote's vendor.
func (vendorNames) Vendor(d client.RemoteDefinition) string { return vendorOf(d).Name }
