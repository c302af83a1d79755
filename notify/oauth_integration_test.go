//go:build integration

package notify

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

// oauthMailer returns a mailer that gets its tokens from a token endpoint of the mail server.
func oauthMailer(t *testing.T, s *servers.Mail) (*Mailer, *servers.MailTokens) {
	t.Helper()
	tokens := s.StartTokens(t)
	m := mailer(t, s, SecurityStartTLS)
	m.Password = ""
	m.OAuth = &OAuth{ClientID: "app", ClientSecret: tokens.ClientSecret, TokenURL: tokens.URL, CA: tokens.CA}
	return m, tokens
}

func TestXOAUTH2(t *testing.T) {
	s := servers.StartMail(t)
	msg := render(t, "en", Notice{Kind: JobDone})
	send := func(t *testing.T, m *Mailer, tokens *servers.MailTokens, issued int) {
		t.Helper()
		if err := m.Send(t.Context(), msg, "ops@test.local"); err != nil || len(tokens.Requests()) != issued {
			t.Fatalf("Send() = %v after %d token requests, want nil after %d", err, len(tokens.Requests()), issued)
		}
	}
	t.Run("client credentials", func(t *testing.T) {
		m, tokens := oauthMailer(t, s)
		send(t, m, tokens, 1)
		send(t, m, tokens, 1)
		tokens.Revoke(t)
		send(t, m, tokens, 2)
		if form := tokens.Requests()[0]; form.Get("grant_type") != "client_credentials" || form.Get("scope") != microsoftScope {
			t.Errorf("token request = %v, want client credentials for %s", form, microsoftScope)
		}
	})
	t.Run("refresh token", func(t *testing.T) {
		m, tokens := oauthMailer(t, s)
		m.OAuth.RefreshToken, m.Security, m.Port = "refresh-0", SecurityTLS, s.TLS
		tokens.Lifetime.Store(1) // so short that the library considers it expired
		send(t, m, tokens, 1)
		send(t, m, tokens, 2)
		for i, form := range tokens.Requests() {
			if want := fmt.Sprint("refresh-", i); form.Get("grant_type") != "refresh_token" || form.Get("refresh_token") != want {
				t.Errorf("token request %d = %v, want the refresh token %s", i, form, want)
			}
		}
	})
	for name, c := range map[string]struct {
		change func(*Mailer, *servers.MailTokens)
		setup  bool
		want   string
	}{
		"wrong secret":  {func(m *Mailer, _ *servers.MailTokens) { m.OAuth.ClientSecret = "hunter2-hunter2" }, true, "401 invalid_client"},
		"outage":        {func(_ *Mailer, k *servers.MailTokens) { k.Status.Store(http.StatusServiceUnavailable) }, false, "status 503"},
		"redirect":      {func(_ *Mailer, k *servers.MailTokens) { k.Status.Store(http.StatusTemporaryRedirect) }, true, "status 307"},
		"wrong mailbox": {func(m *Mailer, _ *servers.MailTokens) { m.User = "other" }, true, "may send as"},
		"no TLS":        {func(m *Mailer, _ *servers.MailTokens) { m.Security, m.Port = SecurityNone, s.Plain }, true, "mail.security"},
		"unknown CA":    {func(m *Mailer, _ *servers.MailTokens) { m.OAuth.CA = "" }, true, "mail.ca_file"},
		"no secret":     {func(m *Mailer, _ *servers.MailTokens) { m.OAuth.ClientSecret = "" }, true, "mail.oauth.client_secret"},
		"refused":       {func(m *Mailer, _ *servers.MailTokens) { m.OAuth.Refuse = netip.Addr.IsLoopback }, true, "forbidden address"},
	} {
		t.Run(name, func(t *testing.T) {
			m, tokens := oauthMailer(t, s)
			c.change(m, tokens)
			err := m.Send(t.Context(), msg, "ops@test.local")
			e, ok := errors.AsType[*DeliveryError](err)
			if !ok || e.Setup != c.setup || e.Temporary == c.setup || !strings.Contains(e.Error(), c.want) {
				t.Fatalf("Send() = %v (%#v), want an error with %q and Setup = %v", err, e, c.want, c.setup)
			}
			// Both servers echo what they reject.
			text := fmt.Sprintf("%v %+v %#v", e, m.OAuth, m.OAuth)
			for _, secret := range []string{"hunter2", tokens.ClientSecret, "access-", "dXNlcj1"} {
				if strings.Contains(text, secret) {
					t.Errorf("%q contains the secret %q", text, secret)
				}
			}
		})
	}
}
