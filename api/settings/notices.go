package settings

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/notify"
)

// Names of the notification settings. WebhookSetting builds the names of webhook settings.
const (
	MailHost     = "mail.host"
	MailPort     = "mail.port"
	MailSecurity = "mail.security"
	MailCA       = "mail.ca_file"
	MailUser     = "mail.user"
	MailPassword = "mail.password"
	MailFrom     = "mail.from"
	MailTo       = "mail.to"
	MailLanguage = "mail.language"

	MailOAuthClientID     = "mail.oauth.client_id"
	MailOAuthClientSecret = "mail.oauth.client_secret"
	MailOAuthRefreshToken = "mail.oauth.refresh_token"
	MailOAuthScope        = "mail.oauth.scope"
	MailOAuthTenant       = "mail.oauth.tenant"
	MailOAuthTokenURL     = "mail.oauth.token_url"

	NotifySeverity   = "notify.severity"
	NotifyDigest     = "notify.digest"
	NotifyStalled    = fsm.SettingStalled
	NotifyErrorShare = "notify.error_share"
	NotifyNodeDead   = "notify.node_dead"
	NotifyNoLeader   = "notify.no_leader"
)

// Fields of a webhook, as used in setting names of the form webhook.NAME.FIELD.
const (
	WebhookURL     = "url"
	WebhookKind    = "kind"
	WebhookSecret  = "secret"
	WebhookPrivate = "private"
)

// Limits on setting values.
const (
	// maxSecret is the maximum length of a secret in bytes. It is small enough that the secret
	// still fits in a setting after it is sealed and encoded.
	maxSecret   = 2000
	maxPEM      = 4000 // in bytes
	maxTokenURL = 1000 // in bytes
	maxMailTo   = 50   // number of addresses
	maxWebhooks = 20
)

// MaxAddress is the maximum length of an email address in bytes.
const MaxAddress = 250

// webhookName matches webhook.NAME.FIELD.
var webhookName = lazyre.New(`^webhook\.([a-zA-Z0-9_-]{1,32})\.(url|kind|secret|private)$`)

// WebhookSetting returns the name of the setting for the given webhook and field.
func WebhookSetting(name, field string) string { return "webhook." + name + "." + field }

// WebhookOf splits a setting name into a webhook name and a field. ok is false if it is not a
// webhook setting.
func WebhookOf(setting string) (name, field string, ok bool) {
	m := webhookName.FindStringSubmatch(setting)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}

func noticeSettings() []definition {
	return []definition{
		{MailCA, "system CAs", "CA certificate used to verify the SMTP server, in PEM format", "PEM certificates, at most 4000 bytes", isPEM},
		{MailFrom, "not set", "sender address; required for sending email", "an email address such as brigade@example.com", isAddress},
		{MailHost, "derived from mail.from", "SMTP server", "a host name or IP address alone; the port goes in mail.port", isHost},
		{MailLanguage, "en", "language of notifications", strings.Join(notify.Languages(), ", "), oneOf(notify.Languages()...)},
		{MailOAuthClientID, "not set", "OAuth client ID; if set, Brigade logs in to the SMTP server with XOAUTH2", "a single line of 1 to 256 bytes", isLine(256)},
		{MailOAuthClientSecret, "not set", "OAuth client secret", "1 to 2000 bytes", isSecret},
		{MailOAuthRefreshToken, "not set", "OAuth refresh token, as required for Gmail", "1 to 2000 bytes", isSecret},
		{MailOAuthScope, "Exchange Online", "OAuth scopes to request if there is no refresh token", "a single line of 1 to 256 bytes", isLine(256)},
		{MailOAuthTenant, "not set", "Microsoft 365 tenant of the OAuth client", "a tenant ID or domain name", isHost},
		{MailOAuthTokenURL, "Microsoft or Google", "OAuth token endpoint", "an https URL of at most 1000 bytes", isTokenURL},
		{MailPassword, "not set", "SMTP password", "1 to 2000 bytes", isSecret},
		{MailPort, "derived from mail.from", "SMTP port", "an integer from 1 to 65535", intRange(1, 65535)},
		{MailSecurity, "derived from mail.from", "encryption of the SMTP connection", "starttls, tls, none", parses(notify.ParseSecurity)},
		{MailTo, "not set", "email recipients of the cluster's notifications", "up to 50 email addresses, separated by commas", parses(MailAddresses)},
		{MailUser, "not set", "SMTP user name; if unset, Brigade does not authenticate", "a single line of 1 to 256 bytes", isLine(256)},
		{NotifyDigest, "0", "how long to collect non-critical notifications into one digest", "0, or a duration from 1m to 24h", func(v string) bool {
			return v == "0" || durationRange(time.Minute, 24*time.Hour)(v)
		}},
		{NotifyErrorShare, "5%", "percentage of failed objects in a running job that triggers an alert", "a percentage from 0% to 100%, such as 5% or 0.5%", parses(ParseShare)},
		{NotifyNoLeader, "1m", "time without a leader that triggers an alert", "a duration from 5s to 24h", durationRange(5*time.Second, 24*time.Hour)},
		{NotifyNodeDead, "30s", "how long a node must be unreachable to trigger an alert", "a duration from 5s to 24h", durationRange(5*time.Second, 24*time.Hour)},
		{NotifySeverity, "warning", "minimum severity of notifications sent to the cluster's recipients", "info, warning, critical", parses(notify.ParseSeverity)},
		{NotifyStalled, "30m", "how long a job must make no progress, fail or be late to trigger an alert", "a duration from 10s to 24h", durationRange(10*time.Second, 24*time.Hour)},
	}
}

// webhookSettings returns the definitions of the named webhook's settings.
func webhookSettings(name string) []definition {
	of := func(field string) string { return WebhookSetting(name, field) }
	return []definition{
		{of(WebhookKind), "json", "message format of the webhook", strings.Join(notify.WebhookKinds(), ", "), oneOf(notify.WebhookKinds()...)},
		{of(WebhookPrivate), "false", "whether the webhook may have a private or loopback address, or use plain HTTP", "true, false", oneOf("true", "false")},
		{of(WebhookSecret), "not set", "secret used to sign the webhook's messages", "1 to 2000 bytes", isSecret},
		{of(WebhookURL), "not set", "URL of the webhook", "a URL such as https://host/path", isSecret},
	}
}

func oneOf(words ...string) func(string) bool {
	return func(v string) bool { return slices.Contains(words, v) }
}

func isLine(maxLen int) func(string) bool {
	return func(v string) bool { return len(v) <= maxLen && !strings.ContainsAny(v, "\r\n\x00") }
}

func isSecret(v string) bool { return v != Masked && isLine(maxSecret)(v) }

func isTokenURL(v string) bool {
	_, err := notify.ParseTokenURL(v)
	return err == nil && len(v) <= maxTokenURL
}

func isAddress(v string) bool {
	_, err := notify.ParseAddress(v)
	return err == nil && len(v) <= MaxAddress
}

var hostName = lazyre.New(`^[a-zA-Z0-9]([a-zA-Z0-9._-]{0,251}[a-zA-Z0-9])?$`)

// isHost accepts a host name or an IP address, without a scheme, brackets, a zone or a port.
func isHost(v string) bool {
	if ip, err := netip.ParseAddr(v); err == nil {
		return ip.Zone() == ""
	}
	return hostName.MatchString(v) && !strings.Contains(v, "..")
}

func isPEM(v string) bool {
	if len(v) > maxPEM {
		return false
	}
	certificates, rest := 0, []byte(v)
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return certificates > 0 && strings.TrimSpace(string(rest)) == ""
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil || block.Type != "CERTIFICATE" {
			return false
		}
		certificates++
	}
}

// MailAddresses parses a comma-separated list of email addresses and removes duplicates.
func MailAddresses(text string) (all []string, err error) {
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		a, err := notify.ParseAddress(part)
		if err != nil {
			return nil, err
		}
		if len(a.Address) > MaxAddress {
			return nil, fmt.Errorf("email address is too long: %d bytes (maximum %d)", len(a.Address), MaxAddress)
		}
		if !slices.Contains(all, a.Address) {
			all = append(all, a.Address)
		}
	}
	if len(all) > maxMailTo {
		return nil, fmt.Errorf("too many email addresses: %d (maximum %d)", len(all), maxMailTo)
	}
	return all, nil
}

// ParseShare parses a percentage and returns it as a fraction, for example 0.05 for "5%".
func ParseShare(text string) (float64, error) {
	number, ok := strings.CutSuffix(text, "%")
	n, err := strconv.ParseFloat(number, 64)
	if !ok || err != nil || !(n >= 0 && n <= 100) || strings.ContainsAny(number, "eExXpP_+iI") {
		return 0, fmt.Errorf("%q is not a percentage from 0%% to 100%%", text)
	}
	return n / 100, nil
}

// NewWebhook builds the named webhook from the settings in set. It leaves the signing secret empty.
func NewWebhook(name, url string, set map[string]string) *notify.Webhook {
	kind := cmp.Or(set[WebhookSetting(name, WebhookKind)], notify.WebhookKinds()[0])
	return &notify.Webhook{Name: name, Kind: kind, URL: url, Private: set[WebhookSetting(name, WebhookPrivate)] == "true"}
}

// guessMailServer derives default SMTP host, port and security settings from the sender's address.
// It returns nil if there is no valid sender.
func guessMailServer(set map[string]string) map[string]string {
	at, err := notify.GuessMailHost(set[MailFrom])
	if err != nil {
		return nil
	}
	return map[string]string{MailHost: at.Host, MailPort: strconv.Itoa(at.Port), MailSecurity: string(at.Security)}
}
