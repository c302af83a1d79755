package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
)

// tongue tells whom it was to test.
type tongue struct {
	mu     sync.Mutex
	tested []string
}

func (g *tongue) Receivers() []client.NoticeReceiver {
	return []client.NoticeReceiver{{Name: "mail:ops@example.com", Cluster: true}}
}

func (g *tongue) Test(_ context.Context, receivers []string) (all []client.NoticeTested) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tested = append(g.tested, receivers...)
	for _, name := range receivers {
		all = append(all, client.NoticeTested{Name: name, OK: true})
	}
	return all
}

func (g *tongue) TestUnsaved(ctx context.Context, set map[string]string, receivers []string) []client.NoticeTested {
	results := g.Test(ctx, receivers)
	password, _ := settings.Open(lock{}, settings.MailPassword, set[settings.MailPassword]) // The test checks the result.
	results[0].Server = password + "@" + set[settings.MailHost]
	return results
}

// lock is a Sealer that tests can look into: it turns bytes around.
type lock struct{}

func (lock) Seal(plain, aad []byte) []byte {
	sealed := append([]byte{1}, "keyidkey"...)
	for _, b := range plain {
		sealed = append(sealed, ^b)
	}
	return append(sealed, aad...)
}

func (lock) Open(sealed, aad []byte) ([]byte, error) {
	var plain []byte
	for _, b := range sealed[9 : len(sealed)-len(aad)] {
		plain = append(plain, ^b)
	}
	return plain, nil
}

// TestNoticeSettings: what is allowed, and what is said of what is not, without secrets.
func TestNoticeSettings(t *testing.T) {
	for _, test := range []struct{ name, value, refusal string }{
		{"mail.host", "smtp.example.com", ""},
		{"mail.host", "a b", "setting mail.host"},
		{"mail.host", "smtp.example.com:587", "the port goes in mail.port"},
		{"mail.host", "10.0.0.1:25", "the port goes in mail.port"},
		{"mail.host", "smtp://smtp.example.com", "setting mail.host"},
		{"mail.host", " smtp.example.com", "setting mail.host"},
		{"mail.host", "smtp..example.com", "setting mail.host"},
		{"mail.host", "[::1]:25", "setting mail.host"},
		{"mail.host", "[::1]", "setting mail.host"},
		{"mail.host", "fe80::1%eth0", "setting mail.host"},
		{"mail.host", "::1", ""},
		{"mail.host", "2001:db8::", ""},
		{"mail.port", "465", ""},
		{"mail.port", "0", "integer from 1 to 65535"},
		{"mail.security", "tls", ""},
		{"mail.security", "ssl", "starttls, tls, none"},
		{"mail.from", "Brigade <b@example.com>", ""},
		{"mail.from", "b@example.com\r\nBcc: x@y.z", "setting mail.from"},
		{"mail.to", "a@example.com, b@example.com", ""},
		{"mail.to", "a@example.com,,", "setting mail.to"},
		{"mail.to", strings.Repeat("a@example.com,", 400), "setting mail.to: invalid value; allowed"},
		{"mail.language", "zh", ""},
		{"mail.language", "fr", "en, zh"},
		{"mail.ca_file", "/etc/ssl/ca.pem", "PEM"},
		{"mail.password", "hunter2-hunter2", ""},
		{"mail.password", "***", "provide the actual value"},
		{"mail.password", "hunter2-hunter2\n", "invalid value; allowed"},
		{"notify.severity", "info", ""},
		{"notify.severity", "all", "info, warning, critical"},
		{"notify.digest", "0", ""},
		{"notify.digest", "1h", ""},
		{"notify.digest", "30s", "1m to 24h"},
		{"notify.stalled", "10s", ""},
		{"notify.stalled", "1s", "10s to 24h"},
		{"notify.error_share", "0.5%", ""},
		{"notify.error_share", "5", "percentage"},
		{"notify.error_share", "NaN%", "percentage"},
		{"webhook.chat.kind", "dingtalk", ""},
		{"webhook.chat.kind", "irc", "json, slack, dingtalk, feishu, lark, wecom"},
		{"webhook.chat.url", "https://hooks.example.com/hunter2-hunter2", ""},
		{"webhook.chat.url", "http://hooks.example.com/hunter2-hunter2", "must use https"},
		{"webhook.chat.url", "https://10.0.0.1/hunter2-hunter2", "private"},
		{"webhook.chat.secret", "hunter2-hunter2", ""},
		{"webhook.chat.private", "yes", "true, false"},
		{"webhook.a b.url", "https://x/", "unknown setting"},
		{"webhook.chat.urls", "https://x/", "unknown setting"},
	} {
		b := newBench(t, func(c *Config) { c.Sealer = lock{} })
		_, err := b.client.Set(t.Context(), map[string]string{test.name: test.value})
		switch {
		case test.refusal == "" && err != nil:
			t.Errorf("setting %s=%s: error = %v, want nil", test.name, test.value, err)
		case test.refusal != "" && (err == nil || !strings.Contains(err.Error(), test.refusal)):
			t.Errorf("%s=%s: %v, want %q", test.name, test.value, err, test.refusal)
		case err != nil && strings.Contains(err.Error(), "hunter2"):
			t.Errorf("%s: the refusal shows the secret: %v", test.name, err)
		}
	}
}

// TestSettingsKeepSecrets: the state holds them sealed, nobody is shown them, and what is guessed says so.
func TestSettingsKeepSecrets(t *testing.T) {
	b := newBench(t, func(c *Config) { c.Sealer = lock{} })
	list, err := b.client.Set(t.Context(), map[string]string{
		"mail.from": "b@163.com", "mail.password": "hunter2", "webhook.chat.url": "https://hooks.example.com/hunter2", "webhook.chat.kind": "slack",
	})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, s := range list.Settings {
		got[s.Name] = s.Origin + " " + s.Value
	}
	for name, want := range map[string]string{
		"mail.host": "guessed smtp.163.com", "mail.port": "guessed 465", "mail.security": "guessed tls", "mail.from": "set b@163.com",
		"mail.password": "set ***", "webhook.chat.url": "set ***", "webhook.chat.kind": "set slack", "webhook.chat.secret": "default not set", "notify.severity": "default warning",
	} {
		if got[name] != want {
			t.Errorf("%s is shown as %q, want %q", name, got[name], want)
		}
	}
	b.machine.Read(func(s *fsm.State) {
		for name, value := range s.Settings() {
			if strings.Contains(value, "hunter2") {
				t.Errorf("the state holds %s in clear", name)
			}
			if settings.IsSecret(name) {
				if clear, err := settings.Open(lock{}, name, value); err != nil || !strings.HasSuffix(clear, "hunter2") {
					t.Errorf("%s opens as %q, %v", name, clear, err)
				}
			}
		}
	})
	if _, err := b.client.Set(t.Context(), map[string]string{"webhook.chat.url": "https://127.0.0.1/x", "webhook.chat.private": "true"}); err != nil {
		t.Errorf("a private address that is allowed: %v", err)
	}
	if _, err := b.client.Set(t.Context(), map[string]string{"webhook.chat.private": ""}); err == nil {
		t.Error("a private address stays while it is not allowed any more")
	}
}

// TestNoticesAreTested by the node that leads, of receivers that make sense only.
func TestNoticesAreTested(t *testing.T) {
	g := &tongue{}
	b := newBench(t, func(c *Config) { c.Sealer, c.Notices = lock{}, g })
	for _, test := range []struct {
		test    client.NoticeTest
		refusal string
	}{
		{client.NoticeTest{}, "specify an address or set mail.to"},
		{client.NoticeTest{To: "nobody"}, "not a valid email address"},
		{client.NoticeTest{To: "a@b.c", Webhook: "x"}, "not both"},
		{client.NoticeTest{Webhook: "none"}, `webhook "none" not found`},
		{client.NoticeTest{To: "Ann <a@example.com>"}, ""},
	} {
		_, err := b.client.TestNotices(t.Context(), test.test)
		if (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
			t.Errorf("%+v: %v, want %q", test.test, err, test.refusal)
		}
	}
	if _, err := b.client.Set(t.Context(), map[string]string{"mail.to": "x@example.com,y@example.com", "webhook.chat.url": "https://hooks.example.com/"}); err != nil {
		t.Fatal(err)
	}
	for _, test := range []client.NoticeTest{{}, {Webhook: "chat"}} {
		if _, err := b.client.TestNotices(t.Context(), test); err != nil {
			t.Errorf("TestNotices(%+v) = %v, want nil", test, err)
		}
	}
	if got := strings.Join(g.tested, " "); got != "mail:a@example.com mail:x@example.com mail:y@example.com webhook:chat" {
		t.Errorf("tested recipients = %s, want the email addresses a, x and y, then webhook:chat", got)
	}
	d, err := b.client.Notices(t.Context())
	if err != nil || len(d.Receivers) != 1 || len(d.Settings) < 15 {
		t.Errorf("Notices() = %+v, %v; want 1 recipient and at least 15 settings", d, err)
	}
	first, _ := b.again(http.MethodPost, "/v1/notices/test", `{"to":"once@example.com"}`)
	if n := strings.Count(strings.Join(g.tested, " "), "once@"); n != 1 || !strings.Contains(first, "once@") {
		t.Errorf("a test that is sent again reaches its receiver %d times: %s", n, first)
	}
}

// TestLimitSettings: limits of the cluster are taken as job files have theirs, and become ceilings.
func TestLimitSettings(t *testing.T) {
	b := newBench(t)
	b.must(fsm.RaiseLevel{Level: 1})
	endpoint := func(field string) string { return fsm.EndpointSetting("old-minio", field) }
	list, err := b.client.Set(t.Context(), map[string]string{
		fsm.SettingBandwidth: "20M", fsm.SettingRequests: "08:00,100 19:00,off", fsm.SettingNodeRequests: "off",
		endpoint(fsm.EndpointURL): "s3://10.0.0.7:9000", endpoint(fsm.EndpointRequests): "300",
	})
	if err != nil {
		t.Fatal(err)
	}
	shown := map[string]string{}
	for _, s := range list.Settings {
		shown[s.Name] = s.Value
	}
	if shown[endpoint(fsm.EndpointRequests)] != "300" || shown[endpoint(fsm.EndpointBandwidth)] != "off" || shown[fsm.SettingBandwidth] != "20M" {
		t.Errorf("settings are shown as %v", shown)
	}
	var ceilings []fsm.GlobalLimit
	b.machine.Read(func(s *fsm.State) { ceilings = s.GlobalLimits() })
	if len(ceilings) != 3 || ceilings[0].Rates[0].Rate != 20<<20 || len(ceilings[1].Rates) != 14 ||
		ceilings[2].Endpoint != "s3://10.0.0.7:9000" || !ceilings[2].Requests || ceilings[2].Rates[0].Rate != 300 {
		t.Errorf("GlobalLimits() = %+v, want 3 limits: 20 MiB/s, a schedule of 14 rates, and 300 requests/s for s3://10.0.0.7:9000",
			ceilings)
	}
	for name, value := range map[string]string{
		fsm.SettingBandwidth: "12", fsm.SettingRequests: "0", fsm.SettingNodeBandwidth: "fast", endpoint(fsm.EndpointURL): "https://10.0.0.7:9000",
		endpoint(fsm.EndpointRequests): "1000001", "endpoint.a.b.requests": "3", "endpoint.old-mino.requests": "3",
	} {
		if _, err := b.client.Set(t.Context(), map[string]string{name: value}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("Set(%s=%s) error = %v, want an error naming the setting", name, value, err)
		}
	}
	if _, err := b.client.Set(t.Context(), map[string]string{endpoint(fsm.EndpointBandwidth): "1M"}); err != nil {
		t.Errorf("a limit for an endpoint that has its URL: %v", err)
	}
}

// TestMailPasswordStaysAtItsServer: whoever sets another mail server, or a weaker way to it, does not get the password of the one before.
func TestMailPasswordStaysAtItsServer(t *testing.T) {
	for name, c := range map[string]struct {
		change  map[string]string
		refused bool
		kept    bool
	}{
		"host":                  {map[string]string{settings.MailHost: "127.0.0.1"}, true, true},
		"port":                  {map[string]string{settings.MailPort: "2525"}, true, true},
		"protection":            {map[string]string{settings.MailSecurity: "starttls"}, true, true},
		"sender of another":     {map[string]string{settings.MailFrom: "b@gmail.com"}, true, true},
		"host with password":    {map[string]string{settings.MailHost: "127.0.0.1", settings.MailPassword: "another"}, false, true},
		"host, password erased": {map[string]string{settings.MailHost: "127.0.0.1", settings.MailPassword: ""}, false, false},
		"the same, said":        {map[string]string{settings.MailHost: "smtp.163.com", settings.MailPort: "465", settings.MailSecurity: "tls"}, false, true},
		"sender of the same":    {map[string]string{settings.MailFrom: "c@163.com"}, false, true},
		"something else":        {map[string]string{settings.MailTo: "a@example.com", settings.MailUser: "c"}, false, true},
		"no mail any more":      {map[string]string{settings.MailFrom: ""}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, func(c *Config) { c.Sealer = lock{} })
			// One after the other, as scripts may: the password goes nowhere yet.
			for _, first := range []map[string]string{{settings.MailPassword: "hunter2"}, {settings.MailFrom: "b@163.com"}} {
				if _, err := b.client.Set(t.Context(), first); err != nil {
					t.Fatal(err)
				}
			}
			_, err := b.client.Set(t.Context(), c.change)
			if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "set the password again") {
				t.Errorf("got %v, want it refused: %v", err, c.refused)
			}
			b.machine.Read(func(s *fsm.State) {
				if kept := s.Setting(settings.MailPassword) != ""; kept != c.kept {
					t.Errorf("there is a password: %v, want %v", kept, c.kept)
				}
			})
		})
	}
}

func TestUnsavedSettingsAreTestedByTheRulesForSaving(t *testing.T) {
	b := newBench(t, func(c *Config) { c.Sealer, c.Notices = lock{}, &tongue{} })
	saved := map[string]string{"mail.from": "b@test.local", "mail.to": "old@test.local", "mail.host": "old.test", "mail.password": "old"}
	if _, err := b.client.Set(t.Context(), saved); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		change map[string]string
		want   string // the recipient and the login, or the rejected setting
	}{
		{map[string]string{"mail.to": "new@test.local"}, "mail:new@test.local old@old.test"},
		{map[string]string{"mail.host": "new.test", "mail.password": "new"}, "mail:old@test.local new@new.test"},
		{map[string]string{"mail.host": "new.test", "mail.password": ""}, "mail:old@test.local @new.test"},
		{map[string]string{"mail.from": ""}, "mail:old@test.local @old.test"},
		{map[string]string{"mail.host": "new.test"}, "mail.password"},
		{map[string]string{"mail.host": "new.test", "mail.password": "***"}, "mail.password"},
		{map[string]string{"mail.port": "2525"}, "mail.password"},
		{map[string]string{"mail.security": "none"}, "mail.password"},
		{map[string]string{"mail.host": "new.test:25"}, "mail.host"},
	} {
		done, err := b.client.TestNotices(t.Context(), client.NoticeTest{Unsaved: &client.SettingChange{Settings: test.change}})
		var got string
		if problem, ok := errors.AsType[*client.Problem](err); ok {
			got = problem.Field
		} else if err == nil {
			got = done.Results[0].Name + " " + done.Results[0].Server
		}
		if got != test.want {
			t.Errorf("TestNotices(%v) = %q, %v; want %q", test.change, got, err, test.want)
		}
	}
	b.machine.Read(func(s *fsm.State) {
		if got := s.Setting(settings.MailHost); got != "old.test" {
			t.Errorf("mail.host after the tests = %q, want old.test", got)
		}
	})
}
