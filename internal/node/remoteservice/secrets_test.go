package remoteservice

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestStoredSecretsGoOnlyToTheirServer(t *testing.T) {
	sealer, err := keyring.NewKey().Sealer()
	if err != nil {
		t.Fatal(err)
	}
	// Put sends no requests.
	svc := &Service{Env: &job.Env{Stores: job.Providers()}, Sealer: sealer, Machine: fsm.NewMachine()}
	type definition = client.RemoteDefinition
	put := func(old *fsm.Remote, d definition) (*fsm.Remote, error) {
		cmd, _, err := svc.Put(old, d)
		return &fsm.Remote{Name: cmd.Name, Store: cmd.Store, Sealed: cmd.Sealed}, err
	}
	const proxy = "http://user:password@proxy.invalid:1"
	stored, err := put(nil, definition{
		Name: "old", Provider: "s3", Endpoint: "https://one.invalid", Proxy: proxy,
		AccessKey: "AK", SecretKey: "SK", SessionToken: "ST",
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		edit func(*definition)
		want string // a part of the error, or the stored secret key, token and proxy
	}{
		"unchanged":                 {func(*definition) {}, "SK ST " + proxy},
		"proxy removed":             {func(d *definition) { d.Proxy = "" }, "SK ST"},
		"proxy turned off":          {func(d *definition) { d.Proxy = store.NoProxy }, "SK ST"},
		"new password of the proxy": {func(d *definition) { d.Proxy = "http://user:new@proxy.invalid:1" }, "SK ST http://user:new@"},
		"other proxy":               {func(d *definition) { d.Proxy = "http://two.invalid:1" }, "through a different proxy"},
		"other proxy, masked":       {func(d *definition) { d.Proxy += "0" }, "belongs to another proxy"},
		"other server":              {func(d *definition) { d.Endpoint = "https://two.invalid" }, "to a different server"},
		"nothing stored":            {func(d *definition) { d.ClientKey = remote.Masked }, "no readable value"},
		"token of the old key":      {func(d *definition) { d.SecretKey = "S2" }, "belongs to the access keys being replaced"},
		"reference":                 {func(d *definition) { d.SessionToken = "env:BRIGADE_TEST_UNSET" }, "nodes do not read"},
		"other server, new secrets": {func(d *definition) {
			d.Endpoint, d.AccessKey, d.SecretKey, d.SessionToken = "https://two.invalid", "A2", "S2", "T2"
		}, "S2 T2"},
	} {
		shown, err := svc.Definition(stored)
		if err != nil {
			t.Fatal(err)
		}
		c.edit(&shown)
		edited, err := put(stored, shown)
		got := fmt.Sprint(err)
		if d, err := Open(sealer, edited); err == nil {
			got = string(d.SecretKey + " " + d.SessionToken + " " + d.Proxy)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: Put() gives %q, want %q", name, got, c.want)
		}
	}
	for _, moved := range []fsm.Remote{{Name: "new", Store: stored.Store}, {Name: stored.Name, Store: "other"}} {
		moved.Sealed = stored.Sealed
		if _, err := Open(sealer, &moved); err == nil {
			t.Errorf("Open() as remote %s of store %s succeeded, want an error", moved.Name, moved.Store)
		}
	}
}
