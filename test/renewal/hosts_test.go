//go:build integration

package renewal

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestTokensGoOnlyToStorageHosts opens stores as a node does. Opening these stores sends no requests.
func TestTokensGoOnlyToStorageHosts(t *testing.T) {
	isolate(t)
	for _, name := range strings.Fields(`OSS_ACCESS_KEY_ID OSS_ACCESS_KEY_SECRET OSS_SESSION_TOKEN COS_SECRET_ID COS_SECRET_KEY
		COS_SESSION_TOKEN BCE_ACCESS_KEY_ID BCE_SECRET_ACCESS_KEY BCE_SESSION_TOKEN`) {
		t.Setenv(name, "value")
	}
	t.Setenv("AZURE_STORAGE_SAS_TOKEN", "sv=1&sig=x")
	const oss, cos, azure = "oss://bucket/?region=cn-hangzhou&endpoint=", "cos://bucket-1250000000/?endpoint=", "azblob://con/?account=acc&endpoint="
	guard := &store.Guard{}
	guard.LimitTokens("listed.cdn.bcebos.com")
	for text, allowed := range map[string]bool{
		"bos://bucket/?region=bj":                                        true,
		"bos://bucket/?endpoint=cdn.bcebos.com":                          false,
		"bos://bucket/?endpoint=bucket.cdn.bcebos.com&bound_domain=true": false,
		"bos://bucket/?endpoint=listed.cdn.bcebos.com&bound_domain=true": true,

		oss + "oss-cn-hangzhou-internal.aliyuncs.com": true,
		oss + "oss-accelerate.aliyuncs.com":           true,
		oss + "cn-hangzhou.oss.aliyuncs.com":          true,
		oss + "vpc100-oss-cn-hangzhou.aliyuncs.com":   true,
		oss + "oss-x.cn-hangzhou.fc.aliyuncs.com":     false,

		cos + "cos.ap-beijing.myqcloud.com":           true,
		cos + "cos-internal.ap-beijing.tencentcos.cn": true,
		cos + "cos.accelerate.myqcloud.com":           true,

		azure + "https://acc.privatelink.blob.core.windows.net": true,
		azure + "https://acc.z1.blob.storage.azure.net":         true,
		azure + "https://acc.z1.web.core.windows.net":           false,
	} {
		at, err := store.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		s, err := job.Providers().Open(t.Context(), store.Config{Location: at, Role: store.RoleSource, Concurrency: 1, Guard: guard})
		if err == nil {
			_ = s.Close()
		}
		if (err == nil) != allowed || err != nil && !strings.Contains(err.Error(), "--token-hosts") {
			t.Errorf("Open(%s) error = %v, want allowed = %v; a rejection must name --token-hosts", text, err, allowed)
		}
	}
}
