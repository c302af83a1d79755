package wire

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestOwnTokensStayWithTheVendor(t *testing.T) {
	g := &store.Guard{}
	g.LimitTokens("proxy.example.com")
	own := store.Credentials{AccessKey: "a", SecretKey: "s", SessionToken: "t"}
	t.Setenv("TEST_ACCESS", own.AccessKey)
	t.Setenv("TEST_SECRET", own.SecretKey)
	finder := KeyFinder{Variables: [][]string{{"TEST_ACCESS", "TEST_SECRET", "TEST_TOKEN"}}, Hosts: []string{".aliyuncs.com"}}
	check := func(g *store.Guard, host string, given store.Credentials, token string) error {
		t.Setenv("TEST_TOKEN", token)
		_, err := finder.Find(given, host, g, nil) // sends nothing: the keys are in the environment
		return err
	}
	for host, may := range map[string]bool{
		"b.oss-cn-hangzhou.aliyuncs.com": true, "proxy.example.com": true, "127.0.0.1": false, "evil-aliyuncs.com": false, "aliyuncs.com.evil.example": false,
	} {
		if err := check(g, host, store.Credentials{}, "t"); (err == nil) != may {
			t.Errorf("%s: %v, want it allowed: %v", host, err, may)
		}
		if err := check(g, host, own, "t"); err != nil {
			t.Errorf("%s: a token of the job itself: %v", host, err)
		}
		if err := check(g, host, store.Credentials{}, ""); err != nil {
			t.Errorf("%s: without a token: %v", host, err)
		}
	}
	if err := check(nil, "127.0.0.1", store.Credentials{}, "t"); err != nil {
		t.Errorf("without a guard: %v", err)
	}
}
