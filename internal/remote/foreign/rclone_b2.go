package foreign

import (
	"cmp"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// Backblaze's application keys also work with its S3 API. rclone uses the native API, so its
// configuration does not name the S3 endpoint.
var (
	b2Native = lazyre.New(`^(?:https?://)?api\d*\.backblazeb2\.com`)
	b2Region = lazyre.New(`^(?:https?://)?s3\.([a-z0-9-]+)\.backblazeb2\.com`)
	// The master key goes by the account's ID, which is shorter than that of an application key. Only the
	// native API accepts it (https://github.com/juicedata/juicefs/issues/3568).
	b2MasterKey = lazyre.New(`^[0-9a-f]{12}$`)
)

// UseB2Endpoint sets the S3 endpoint of the remotes of type b2.
func (c *Config) UseB2Endpoint(endpoint string) { c.b2Endpoint = endpoint }

// RecallB2Endpoint takes that endpoint from an earlier import of the same name and key, which may be nil.
func (c *Config) RecallB2Endpoint(imported *remote.Definition) {
	if imported == nil || imported.AccessKey == "" {
		return
	}
	if s := c.section(imported.Name); s != nil && s.settings["account"].value == string(imported.AccessKey) {
		c.b2Endpoint = imported.Endpoint
	}
}

func translateRcloneB2(t *translation) {
	d := &t.def
	d.Provider, d.Endpoint = "s3", cmp.Or(t.config.b2Endpoint, t.word("endpoint"))
	d.AccessKey, d.SecretKey = t.secret("account"), t.secret("key")
	if d.Endpoint == "" || b2Native.MatchString(d.Endpoint) {
		t.failf("type", "a b2 remote needs the S3 endpoint of its buckets, such as s3.us-west-004.backblazeb2.com; "+
			"import it with --endpoint URL")
	}
	if d.AccessKey == "" {
		t.failf("account", "the account is missing; set it to the ID of an application key")
	}
	if b2MasterKey.MatchString(string(d.AccessKey)) {
		t.warnf("account", "the account looks like the ID of the master key, which B2's S3 API rejects; "+
			"create an application key, and use its ID and key instead")
	}
	translateChunkSize(t)
	if m := b2Region.FindStringSubmatch(d.Endpoint); m != nil {
		d.Region = m[1]
	}
	t.reject("versions version_at", "Brigade would read the current objects instead of these versions")
	t.reject("sse_customer_key sse_customer_key_base64 sse_customer_algorithm sse_customer_key_md5", "a customer key belongs to a job")
	t.drop("hard_delete", "deleted objects stay as hidden versions until a lifecycle rule removes them")
	t.drop("download_url", "objects are downloaded from the endpoint")
	t.ignore("download_auth_duration")
}
