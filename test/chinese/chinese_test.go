package chinese

import (
	"strings"
	"testing"
)

func TestEnglish(t *testing.T) {
	for text, want := range map[string]string{
		"源端：the server is unreachable":                    "the server is unreachable",
		"失败：Access Denied (AccessDenied); try later":      "try later",
		"请运行 brigade ctl run j，then wait":                 "then wait",
		`写入 "my file"：s3://b/ at http://h:1，delete.max=5`: "at",
		"节点 nas 已停止，HTTP 503，12 kB/s":                     "",
	} {
		if got := strings.Join(English(text, "nas"), " "); got != want {
			t.Errorf("English(%q) = %q, want %q", text, got, want)
		}
	}
}
