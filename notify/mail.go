package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/mail"
	"net/textproto"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	gomail "github.com/wneessen/go-mail"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/redact"
)

// Security is the encryption mode of a connection to an SMTP server.
type Security string

// Encryption modes. SecurityNone is for servers on this machine or a trusted network. With it,
// messages are sent unencrypted, but the password is never sent as plaintext.
const (
	SecurityStartTLS Security = "starttls"
	SecurityTLS      Security = "tls" // implicit TLS, as on port 465
	SecurityNone     Security = "none"
)

// ParseSecurity parses "starttls", "tls" or "none".
func ParseSecurity(text string) (Security, error) {
	switch s := Security(text); s {
	case SecurityStartTLS, SecurityTLS, SecurityNone:
		return s, nil
	}
	return "", fmt.Errorf("invalid security mode %q: expected starttls, tls or none", text)
}

// mailTimeout limits one delivery, from connecting to the server's final response.
const mailTimeout = time.Minute

// codeLoginRejected is the SMTP reply code for invalid credentials (RFC 4954).
const codeLoginRejected = 535

// Mailer sends messages through one SMTP server.
type Mailer struct {
	Host     string
	Port     int
	Security Security
	Roots    *x509.CertPool // nil means the system's CAs
	User     string         // empty means no authentication
	Password string
	// OAuth, if not nil, replaces Password with XOAUTH2. User then defaults to the address in From.
	OAuth *OAuth
	From  string // an address, with or without a display name
	Now   func() time.Time

	workingMechanism atomic.Pointer[string] // that of the last successful login; nil if there was none
}

// String describes the server without revealing the password.
func (m *Mailer) String() string { return fmt.Sprintf("%s (%s)", m.address(), m.Security) }

// GoString is like String.
func (m *Mailer) GoString() string { return m.String() }

// DeliveryError describes why an email was not accepted.
type DeliveryError struct {
	To        string
	Temporary bool   // retrying later may help
	Setup     bool   // the settings are wrong; retrying will help once they are fixed
	Hint      string // advice for the user; may be empty
	Err       error
}

// Error returns the error and its hint on one line.
func (e *DeliveryError) Error() string {
	text := fmt.Sprintf("email to %s: %s", oneLine(e.To, 200), oneLine(e.Err.Error(), 500))
	if e.Hint != "" {
		text += "; " + e.Hint
	}
	return text
}

// Unwrap returns the underlying error.
func (e *DeliveryError) Unwrap() error { return e.Err }

// ParseAddress parses an email address, with or without a display name. It rejects line breaks,
// which could be used to inject headers.
func ParseAddress(text string) (*mail.Address, error) {
	if strings.ContainsAny(text, "\r\n\x00") {
		return nil, errors.New("an email address must not contain line breaks")
	}
	a, err := mail.ParseAddress(text)
	if err != nil {
		return nil, fmt.Errorf("%q is not a valid email address; expected a form such as ops@example.com", clip.Runes(text, 100))
	}
	return a, nil
}

// Send delivers a message to one recipient. On failure it returns a *DeliveryError, which indicates
// whether to retry. Resending a message reuses its Message-ID.
func (m *Mailer) Send(ctx context.Context, msg *Message, to string) error {
	from, err := ParseAddress(m.From)
	if err != nil {
		return &DeliveryError{To: to, Setup: true, Hint: "check mail.from", Err: fmt.Errorf("sender: %w", err)}
	}
	if _, err := ParseSecurity(string(m.Security)); err != nil {
		return &DeliveryError{To: to, Setup: true, Err: err}
	}
	out, err := m.compose(msg, to)
	if err != nil {
		return &DeliveryError{To: to, Err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, mailTimeout)
	defer cancel()
	if m.OAuth != nil {
		return m.deliverWithToken(ctx, out, cmp.Or(m.User, from.Address), to)
	}
	return m.deliver(ctx, out, to)
}

// deliverWithToken delivers a message with an access token in place of the password. If the server
// rejects a cached token, it tries again with a new one.
func (m *Mailer) deliverWithToken(ctx context.Context, out *gomail.Msg, user, to string) error {
	if m.Security == SecurityNone {
		return &DeliveryError{To: to, Setup: true, Hint: "set mail.security to starttls or tls", Err: errors.New("OAuth requires an encrypted connection")}
	}
	for first := true; ; first = false {
		token, cached, failure := m.OAuth.accessToken(ctx)
		if failure != nil {
			failure.To = to
			return failure
		}
		login := &Mailer{
			Host: m.Host, Port: m.Port, Security: m.Security, Roots: m.Roots, OAuth: m.OAuth,
			User: user, Password: token,
		}
		err := login.deliver(ctx, out, to)
		if response, ok := errors.AsType[*textproto.Error](err); !ok || response.Code != codeLoginRejected {
			return err
		}
		m.OAuth.discard(token)
		if !cached || !first {
			return err
		}
	}
}

func (m *Mailer) compose(msg *Message, to string) (*gomail.Msg, error) {
	from, err := ParseAddress(m.From)
	if err != nil {
		return nil, fmt.Errorf("sender: %w", err)
	}
	receiver, err := ParseAddress(to)
	if err != nil {
		return nil, err
	}
	out := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	out.FromMailAddress(from)
	out.ToMailAddress(receiver)
	out.Subject(msg.Subject)
	out.SetMessageIDWithValue(msg.ID)
	out.SetDateWithValue(m.Now())
	out.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834; suppresses out-of-office replies
	out.SetGenHeader("X-Brigade-Kind", kindsOf(msg))     // for recipients' mail filters
	if msg.Severity == Critical {
		out.SetImportance(gomail.ImportanceHigh)
	}
	out.SetBodyString(gomail.TypeTextPlain, msg.Text)
	out.AddAlternativeString(gomail.TypeTextHTML, msg.HTML)
	for _, c := range msg.Charts {
		if err := out.EmbedReader(c.Name+".png", bytes.NewReader(c.PNG), gomail.WithFileContentID("<"+c.Name+">")); err != nil {
			return nil, fmt.Errorf("embed chart: %w", err)
		}
	}
	return out, nil
}

// kindsOf returns the distinct kinds of a message's notifications, separated by commas.
func kindsOf(msg *Message) string {
	var kinds []string
	for i := range msg.Notices {
		if k := string(msg.Notices[i].Kind); !slices.Contains(kinds, k) {
			kinds = append(kinds, k)
		}
	}
	return strings.Join(kinds, ", ")
}

// redactLogin removes the password from an error, because some servers echo the line that they
// reject.
func (m *Mailer) redactLogin(err error) error {
	if m.Password == "" {
		return err
	}
	// Hide the plaintext and its PLAIN (RFC 4616), LOGIN and XOAUTH2 encodings, no matter how short
	// the password is.
	plain := base64.StdEncoding.EncodeToString([]byte("\x00" + m.User + "\x00" + m.Password))
	bearer := base64.StdEncoding.EncodeToString([]byte("user=" + m.User + "\x01auth=Bearer " + m.Password + "\x01\x01"))
	secrets := redact.New(plain, bearer, base64.StdEncoding.EncodeToString([]byte(m.Password)), m.Password)
	return &rewordedError{secrets.HideText(err.Error()), err}
}

// rewordedError wraps an error and replaces its message.
type rewordedError struct {
	text string
	error
}

// Error returns the replacement message.
func (q *rewordedError) Error() string { return q.text }

// Unwrap returns the original error.
func (q *rewordedError) Unwrap() error { return q.error }

// classify converts an SMTP error to a DeliveryError, and determines whether it is temporary or
// caused by the settings.
func (m *Mailer) classify(to string, err error) *DeliveryError {
	e := &DeliveryError{To: to, Temporary: true, Err: m.redactLogin(err)}
	var sent *gomail.SendError
	var response *textproto.Error
	var unknown x509.UnknownAuthorityError
	var hostname x509.HostnameError
	var invalid x509.CertificateInvalidError
	var connect *connectError
	switch {
	case errors.As(err, &connect):
		e.Setup, e.Hint = true, connect.advice
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired: // It may also be not yet valid.
		e.Temporary, e.Setup = false, true
		e.Hint = "renew the mail server's certificate, or correct the node's clock"
	case errors.As(err, &unknown), errors.As(err, &hostname), errors.As(err, &invalid):
		e.Temporary, e.Setup = false, true
		e.Hint = "set mail.ca_file to the CA certificate for " + m.Host +
			", or set mail.host to the name in the server's certificate"
	case errors.Is(err, errStalled):
	case errors.Is(err, errUnencrypted):
		e.Temporary, e.Setup, e.Hint = false, true, "set mail.security to starttls or tls"
	case errors.Is(err, errNoLogin):
		e.Temporary, e.Setup, e.Hint = false, true, "check mail.port, or clear mail.user if the server needs no login"
	case errors.Is(err, errNoMechanism), errors.As(err, new(*loginError)):
		e.Temporary, e.Setup, e.Hint = isTemporary(err), true, m.loginHint()+", and that mail.security matches the server"
	case errors.As(err, &sent):
		e.Temporary = sent.IsTemp() || sent.ErrorCode() == 0
		// A rejected sender or a policy rejection (X.7.X, RFC 3463) is a problem with the settings,
		// not with the recipient.
		e.Setup = sent.Reason == gomail.ErrSMTPMailFrom || strings.HasPrefix(sent.EnhancedStatusCode(), "5.7.")
		if e.Setup {
			e.Hint = "check mail.from and mail.user"
		}
	case errors.As(err, &response):
		e.Temporary = response.Code < 500
		e.Setup = !e.Temporary
		if response.Code == codeLoginRejected || response.Code == 534 || response.Code == 530 {
			e.Hint = m.loginHint()
		}
	case errors.As(err, new(textproto.ProtocolError)), errors.As(err, new(*net.OpError)), errors.Is(err, io.EOF):
		e.Hint = checkAddress
	}
	return e
}

// loginHint returns the advice for a rejected login.
func (m *Mailer) loginHint() string {
	if m.OAuth != nil {
		return "check that the OAuth client may send as mail.user"
	}
	return "check mail.user and mail.password"
}

// isTemporary reports whether err is a transient SMTP failure (4yz, RFC 5321).
func isTemporary(err error) bool {
	var response *textproto.Error
	return errors.As(err, &response) && response.Code < 500
}

// MailHost is the SMTP submission server for a domain.
type MailHost struct {
	Host     string
	Port     int
	Security Security
}

// mailHosts holds the SMTP settings that common email providers publish for mail clients.
var mailHosts = map[string]MailHost{
	"163.com":     {"smtp.163.com", 465, SecurityTLS},
	"126.com":     {"smtp.126.com", 465, SecurityTLS},
	"yeah.net":    {"smtp.yeah.net", 465, SecurityTLS},
	"qq.com":      {"smtp.qq.com", 465, SecurityTLS},
	"foxmail.com": {"smtp.qq.com", 465, SecurityTLS},
	"gmail.com":   {"smtp.gmail.com", 587, SecurityStartTLS},
	"outlook.com": {"smtp-mail.outlook.com", 587, SecurityStartTLS},
	"hotmail.com": {"smtp-mail.outlook.com", 587, SecurityStartTLS},
	"aliyun.com":  {"smtp.aliyun.com", 465, SecurityTLS},
}

// GuessMailHost returns the likely SMTP server for a sender address. For a domain that is not in
// mailHosts, it returns smtp.DOMAIN on port 587 with STARTTLS.
func GuessMailHost(from string) (MailHost, error) {
	a, err := ParseAddress(from)
	if err != nil {
		return MailHost{}, err
	}
	_, domain, ok := strings.Cut(a.Address, "@")
	domain = strings.ToLower(strings.TrimSuffix(domain, "."))
	if !ok || domain == "" || strings.ContainsAny(domain, "[] ") {
		return MailHost{}, fmt.Errorf("%q has no domain", clip.Runes(from, 100))
	}
	if h, ok := mailHosts[domain]; ok {
		return h, nil
	}
	return MailHost{"smtp." + domain, 587, SecurityStartTLS}, nil
}
