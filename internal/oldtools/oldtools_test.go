package oldtools

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestDecide(t *testing.T) {
	for facts, want := range map[string]struct {
		action action
		reason string
	}{
		"first alone jobs":          {found, ""},
		"first alone key":           {found, ""},
		"first jobs":                {found, ""},
		"first listen":              {keep, clusterExists},
		"first key":                 {keep, clusterIsDown},
		"first key listen":          {join, ""},
		"first key listen jobs":     {keep, hasOwnJobs},
		"first owns":                {keep, ""},
		"first alone key owns uses": {keep, ""},
		"":                          {keep, lacksKey},
		"owns listen":               {keep, lacksKey},
		"key":                       {join, ""},
		"key jobs":                  {keep, hasOwnJobs},
		"key owns":                  {join, ""},
		"key owns uses":             {keep, ""},
		"key uses waits":            {keep, ""},
		"key uses":                  {join, ""},
		"key waits":                 {join, ""},
	} {
		has := func(fact string) bool { return slices.Contains(strings.Fields(facts), fact) }
		s := situation{
			first: has("first"), alone: has("alone"), hasKey: has("key"), ownsCluster: has("owns"), usesKey: has("uses"),
			waits: has("waits"), hasJobs: func() bool { return has("jobs") }, othersListen: func() bool { return has("listen") },
		}
		if action, reason := s.decide(); action != want.action || reason != want.reason {
			t.Errorf("decide(%s) = %d, %q; want %+v", facts, action, reason, want)
		}
	}
}

func hostsOf(t *testing.T, list string) []conf.Host {
	hosts, err := conf.ReadHosts("list", []byte(strings.ReplaceAll(list, " ", "\n")))
	must(t, err)
	return hosts
}

func TestLocate(t *testing.T) {
	for _, c := range []struct {
		list, bind, advertise string
		self                  int
		others                string
	}{
		{"127.0.0.1 127.0.0.2", "", "", 0, "127.0.0.2:7462"},
		{"127.0.0.1 127.0.0.2", "127.0.0.2", "", 1, "127.0.0.1:7462"},
		{"127.0.0.1 127.0.0.2", "0.0.0.0", "", 0, "127.0.0.2:7462"},
		{"192.0.2.1 192.0.2.2", "127.0.0.1", "192.0.2.2", 1, "192.0.2.1:7462"},
		{"127.0.0.1:9 127.0.0.1:7462", "", "", 1, "127.0.0.1:9"},
		{"ops@127.0.0.1:22 ops@127.0.0.2:22", "", "", 0, "127.0.0.2:7462"},
		{"127.0.0.2", "", "", -1, "127.0.0.2:7462"},
	} {
		origin := "default"
		if c.bind != "" {
			origin = "remembered"
		}
		cfg := &node.Config{
			Bind: c.bind, Advertise: c.advertise, PeerPort: 7461, GossipPort: 7462,
			Values: []node.ConfigValue{{Name: "bind", Origin: origin}},
		}
		if got := locate(t.Context(), hostsOf(t, c.list), cfg); got.self != c.self || strings.Join(got.others, " ") != c.others {
			t.Errorf("locate() = %+v, want %+v", got, c)
		}
	}
}

func TestListsThatFormNoCluster(t *testing.T) {
	for list, want := range map[string][2]bool{
		"127.0.0.1": {true, false}, "192.0.2.1": {}, "127.0.0.1 127.0.0.2": {}, "127.0.0.1 192.0.2.1": {false, true},
	} {
		if got := [2]bool{isPlaceholder(hostsOf(t, list)), mixesLoopback(hostsOf(t, list))}; got != want {
			t.Errorf("isPlaceholder and mixesLoopback(%s) = %v, want %v", list, got, want)
		}
	}
	name := filepath.Join(t.TempDir(), listName)
	must(t, os.WriteFile(name, []byte("# one address per line\n"), 0o600))
	if hosts, err := loadHosts(name); err != nil || !isPlaceholder(hosts) {
		t.Errorf("loadHosts(only a comment) = %v, %v; want no hosts and no error", hosts, err)
	}
}

func TestPublishKey(t *testing.T) {
	own, retired, foreign := keyring.NewKey(), keyring.NewKey(), keyring.NewKey()
	data := t.TempDir()
	must(t, nodekeys.WriteManaged(data, own))
	must(t, os.WriteFile(filepath.Join(data, "retired-"+retired.ID()+".key"), keyring.FormatKeys(retired), 0o600))
	type keys = []keyring.Key
	for name, c := range map[string]struct {
		before, after keys
		first, fails  bool
	}{
		"first machine":   {after: keys{own}, first: true},
		"other machine":   {},
		"rotated key":     {before: keys{retired}, after: keys{own}},
		"another cluster": {before: keys{foreign}, after: keys{foreign}, first: true, fails: true},
	} {
		file := filepath.Join(t.TempDir(), nodekeys.DefaultFile)
		if c.before != nil {
			must(t, os.WriteFile(file, keyring.FormatKeys(c.before...), 0o644))
		}
		err := publishKey(file, data, c.first)
		if got, _ := keyring.ReadKeys(file); !slices.Equal(got, c.after) || (err != nil) != c.fails {
			t.Errorf("%s: publishKey() = %v and left %v, want %v", name, err, nodekeys.IDs(got), nodekeys.IDs(c.after))
		}
	}
}

func TestMailChange(t *testing.T) {
	type values = map[string]string
	const from, user, password, to = settings.MailFrom, settings.MailUser, settings.MailPassword, settings.MailTo
	file := values{from: "a@x", user: "a@x", password: "new", to: "b@x"}
	sender := values{from: "a@x", user: "a@x", password: "new"}
	set := values{from: "a@x", user: "a@x", password: settings.Masked, to: "b@x"}
	record := func(secret, recipient string) values {
		return values{from: "a@x", user: "a@x", password: recorded(password, secret), to: recipient}
	}
	for name, c := range map[string]struct{ current, applied, want values }{
		"first start":               {nil, nil, file},
		"second start":              {set, record("new", "b@x"), values{}},
		"set another way":           {set, nil, values{}},
		"only a password was set":   {values{password: settings.Masked}, nil, values{to: "b@x"}},
		"only a recipient was set":  {values{to: "c@x"}, nil, sender},
		"reset another way":         {nil, record("new", "b@x"), values{}},
		"password edited":           {set, record("old", "b@x"), sender},
		"edited, but also set":      {values{to: "d@x"}, record("new", "c@x"), values{}},
		"recipient edited":          {values{to: "c@x"}, record("new", "c@x"), values{to: "b@x"}},
		"sender set to another one": {values{from: "c@x", to: "b@x"}, record("old", "b@x"), values{}},
	} {
		if diff := cmp.Diff(c.want, mailChange(file, c.current, c.applied)); diff != "" {
			t.Errorf("%s: mailChange() (-want +got):\n%s", name, diff)
		}
	}
}

// A copied directory may bring the record of another cluster, which must not suppress ts.cfg.
func TestAppliedMailBelongsToOneCluster(t *testing.T) {
	name := filepath.Join(t.TempDir(), appliedName)
	must(t, os.WriteFile(name, []byte(`{"node":"n1","values":{"mail.to":"b@x"}}`), 0o600))
	for member, want := range map[string]string{"n1": "b@x", "n2": ""} {
		machines := &client.Machines{Nodes: []client.Machine{{ID: member}}}
		if got := readApplied(name, machines)[settings.MailTo]; got != want {
			t.Errorf("readApplied() in the cluster of %s has the recipient %q, want %q", member, got, want)
		}
	}
}

func TestOperatorsSetupIsLeftAlone(t *testing.T) {
	for _, c := range []struct {
		keyOrigin, joinOrigin string
		temporary, want       bool
	}{
		{"default", "default", false, false},
		{"default", "remembered", false, false},
		{"default", "default", true, true},
		{"remembered", "default", false, true},
		{"default", "environment", false, true},
	} {
		cfg := &node.Config{
			DataDir: t.TempDir(), Temporary: c.temporary,
			Values: []node.ConfigValue{{Name: "cluster-key-file", Origin: c.keyOrigin}, {Name: "join", Origin: c.joinOrigin}},
		}
		if got := hasOwnSetup(cfg); got != c.want {
			t.Errorf("hasOwnSetup() = %t, want %+v", got, c)
		}
	}
}

func TestFindHome(t *testing.T) {
	installed, bare, shipped := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "oldtools")
	must(t, os.Mkdir(filepath.Join(installed, "conf"), 0o755))
	for _, c := range []struct{ script, working, want string }{
		{filepath.Join(bare, "bin"), bare, ""}, {filepath.Join(bare, "bin"), installed, installed},
		{installed, bare, installed}, {shipped, installed, installed}, {bare, shipped, bare}, {shipped, bare, ""},
	} {
		if h, ok := FindHome(export.Osstransfer, c.script, c.working); ok != (c.want != "") || ok && h.Dir != c.want {
			t.Errorf("FindHome(%s, %s) = %s, %t; want %q", c.script, c.working, h.Dir, ok, c.want)
		}
	}
}
