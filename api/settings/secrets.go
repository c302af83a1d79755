package settings

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
)

// Sealer encrypts secrets, which must not be stored in the replicated state as plaintext.
type Sealer interface {
	Seal(plain, aad []byte) []byte
	Open(sealed, aad []byte) ([]byte, error)
}

// Masked is the placeholder displayed instead of a secret setting's value.
const Masked = "***"

// Binding returns the additional authenticated data used to seal the named setting. It prevents a
// sealed value from being opened as a different setting.
func Binding(name string) []byte { return wire.Concat("brigade setting", name) }

// IsSecret reports whether a setting's value is sealed in the state and masked wherever it is shown.
func IsSecret(name string) bool {
	_, field, ok := WebhookOf(name)
	return slices.Contains(mailSecrets(), name) || ok && (field == WebhookURL || field == WebhookSecret)
}

// revisionOf identifies a sealed value. Sealing is randomized, so it reveals nothing of the secret.
func revisionOf(sealed string) string {
	sum := sha256.Sum256([]byte(sealed))
	return hex.EncodeToString(sum[:8])
}

// Seal returns a copy of change with its secrets sealed. before holds the current settings. Seal
// also validates each changed webhook as a whole, because whether an address is allowed depends on
// two settings.
func Seal(sealer Sealer, before, change map[string]string) (map[string]string, error) {
	sealed := map[string]string{}
	for name, value := range change {
		if value != "" && IsSecret(name) {
			if sealer == nil {
				return nil, errors.New("this node has no key for encrypting secrets")
			}
			value = fsm.SealedSetting(sealer.Seal([]byte(value), Binding(name)))
		}
		sealed[name] = value
	}
	after := Apply(before, sealed)
	for _, secret := range mailSecrets() {
		if err := guardMailSecret(secret, before, after, sealed); err != nil {
			return nil, fieldError{secret, err}
		}
	}
	if err := checkMailOAuth(after, change); err != nil {
		return nil, fieldError{MailSecurity, err}
	}
	if n := len(namesIn(after, WebhookOf)); n > maxWebhooks {
		return nil, fmt.Errorf("too many webhooks: %d (maximum %d)", n, maxWebhooks)
	}
	for _, name := range namesIn(change, WebhookOf) {
		if err := checkWebhook(sealer, name, after); err != nil {
			return nil, fieldError{WebhookSetting(name, WebhookURL), fmt.Errorf("webhook %s: %w", name, err)}
		}
	}
	return sealed, nil
}

// checkMailOAuth rejects a change that combines OAuth with an unencrypted connection.
func checkMailOAuth(after, change map[string]string) error {
	changed := change[MailOAuthClientID] != "" || change[MailSecurity] != ""
	if changed && after[MailOAuthClientID] != "" && after[MailSecurity] == "none" {
		return fmt.Errorf("OAuth requires an encrypted connection; set %s to starttls or tls, or clear %s", MailSecurity, MailOAuthClientID)
	}
	return nil
}

// checkWebhook validates the named webhook as configured in set.
func checkWebhook(sealer Sealer, name string, set map[string]string) error {
	url := set[WebhookSetting(name, WebhookURL)]
	if url == "" {
		return nil
	}
	clear, err := Open(sealer, WebhookSetting(name, WebhookURL), url)
	if err != nil {
		return err
	}
	return NewWebhook(name, clear, set).Validate()
}

// Open decrypts the stored value of a secret setting. It returns "" if the setting is not set.
func Open(sealer Sealer, name, value string) (string, error) {
	if value == "" {
		return "", nil
	}
	sealed, ok := fsm.OpenableSetting(value)
	if !ok || sealer == nil {
		return "", fmt.Errorf("cannot decrypt setting %s; set it again", name)
	}
	secret, err := sealer.Open(sealed, Binding(name))
	if err != nil {
		return "", fmt.Errorf("cannot decrypt setting %s: %w; set it again", name, err)
	}
	return string(secret), nil
}

// mailRoute returns the settings that determine where a mail secret, or a token obtained with it,
// is sent and how the connection is secured.
func mailRoute(secret string) []string {
	route := []string{MailHost, MailPort, MailSecurity, MailCA}
	if secret != MailPassword {
		route = append(route, MailOAuthTokenURL, MailOAuthTenant, MailOAuthScope)
	}
	return route
}

// RouteOf returns the settings that may select the server for a mail secret. It returns nil for any
// other setting.
func RouteOf(name string) []string {
	if !slices.Contains(mailSecrets(), name) {
		return nil
	}
	return append(mailRoute(name), MailFrom)
}

// mailSecrets returns the names of the secret mail settings.
func mailSecrets() []string {
	return []string{MailPassword, MailOAuthClientSecret, MailOAuthRefreshToken}
}

// effectiveMail returns the explicit or derived value of a mail setting.
func effectiveMail(set map[string]string, name string) string {
	return cmp.Or(set[name], guessMailServer(set)[name])
}

// guardMailSecret rejects a change that would send a stored mail secret to a different server,
// unless the change also sets the secret. If the change removes the server, the secret is cleared,
// so that it cannot be sent to a server configured later.
func guardMailSecret(secret string, before, after, change map[string]string) error {
	if _, given := change[secret]; given || before[secret] == "" || effectiveMail(before, MailHost) == "" {
		return nil
	}
	if effectiveMail(after, MailHost) == "" {
		change[secret] = ""
		return nil
	}
	route := mailRoute(secret)
	if !slices.ContainsFunc(route, func(name string) bool { return effectiveMail(before, name) != effectiveMail(after, name) }) {
		return nil
	}
	if before[MailFrom] != "" && after[MailFrom] == "" { // Turning email off needs no password.
		change[secret] = ""
		return nil
	}
	what, noun := MailFrom, "it"
	for _, name := range route {
		if _, ok := change[name]; ok {
			what = name
			break
		}
	}
	if secret == MailPassword {
		noun = "the password"
	}
	return fmt.Errorf("setting %s: this changes where or how %s is sent; set %s again in the same request", what, secret, noun)
}
