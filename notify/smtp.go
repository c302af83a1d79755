package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"time"

	gomail "github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
)

// quitTimeout limits the wait for the response to QUIT, which changes nothing.
const quitTimeout = time.Second

// Errors of an SMTP session.
var (
	errNoGreeting  = errors.New("the mail server did not respond")
	errStalled     = errors.New("the mail server stopped responding")
	errNoMechanism = errors.New("the mail server offers no usable AUTH mechanism")
	errUnencrypted = &rewordedError{"Brigade does not send passwords unencrypted", errNoMechanism}
	errNoLogin     = &rewordedError{"the mail server offers no login", errNoMechanism}
)

// smtpSession is a connection to a mail server that has been greeted and, if required, encrypted.
type smtpSession struct {
	conn   net.Conn
	sender *gomail.Client
	client *smtp.Client
}

// loginError is the failure of one authentication mechanism.
type loginError struct {
	mechanism string
	err       error
}

// Error names the mechanism and the server's response.
func (e *loginError) Error() string { return fmt.Sprintf("AUTH %s failed: %v", e.mechanism, e.err) }

// Unwrap returns the underlying error.
func (e *loginError) Unwrap() error { return e.err }

// deliver sends a message. If a login fails, it tries the next mechanism, because servers offer some
// that their password database cannot serve. Each attempt needs a new connection.
func (m *Mailer) deliver(ctx context.Context, out *gomail.Msg, to string) error {
	var rejection error // the most informative failure of a login so far
	for mechanisms := m.mechanisms(); ; {
		err := m.attempt(ctx, out, mechanisms)
		if err == nil {
			return nil
		}
		login, isLogin := errors.AsType[*loginError](err)
		switch {
		case errors.Is(err, errNoMechanism) && rejection != nil:
			return m.classify(to, rejection)
		case !isLogin:
			return m.classify(to, err)
		}
		if _, isResponse := errors.AsType[*textproto.Error](err); isResponse || rejection == nil {
			rejection = err
		}
		mechanisms = mechanisms[slices.Index(mechanisms, login.mechanism)+1:]
		if len(mechanisms) == 0 {
			return m.classify(to, rejection)
		}
	}
}

// attempt sends a message over a new connection. It logs in with the first of mechanisms that the
// server offers.
func (m *Mailer) attempt(ctx context.Context, out *gomail.Msg, mechanisms []string) error {
	s, err := m.connect(ctx)
	if err != nil {
		return err
	}
	defer s.conn.Close()
	// Reads and writes ignore ctx, so close the connection to interrupt them.
	stop := context.AfterFunc(ctx, func() { _ = s.conn.Close() })
	defer stop()
	if err := m.login(s, mechanisms); err != nil {
		return orTimeout(ctx, err, errStalled)
	}
	defer s.quit()
	return orTimeout(ctx, s.sender.SendWithSMTPClient(s.client, out), errStalled)
}

// connect opens a connection and starts a session on it.
func (m *Mailer) connect(ctx context.Context) (*smtpSession, error) {
	if err := m.checkHost(); err != nil {
		return nil, err
	}
	greeting, cancel := greetingContext(ctx)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(greeting, "tcp", m.address())
	if err != nil {
		return nil, m.explainDial(orTimeout(greeting, err, errNoGreeting))
	}
	stop := context.AfterFunc(greeting, func() { _ = conn.Close() })
	defer stop()
	s, err := m.greet(greeting, conn)
	if err != nil {
		_ = conn.Close()
		return nil, m.explainGreeting(ctx, orTimeout(greeting, err, errNoGreeting))
	}
	return s, nil
}

func (m *Mailer) address() string { return net.JoinHostPort(m.Host, strconv.Itoa(m.Port)) }

func (m *Mailer) tlsConfig() *tls.Config {
	return &tls.Config{ServerName: m.Host, RootCAs: m.Roots, MinVersion: tls.VersionTLS12}
}

// orTimeout returns timeout in place of an error that the deadline of ctx has caused.
func orTimeout(ctx context.Context, err, timeout error) error {
	deadline, hasDeadline := ctx.Deadline()
	if err != nil && hasDeadline && !time.Now().Before(deadline) {
		return timeout
	}
	return err
}

// greet starts a session on a new connection.
func (m *Mailer) greet(ctx context.Context, conn net.Conn) (*smtpSession, error) {
	config := m.tlsConfig()
	stream, policy := conn, gomail.NoTLS
	switch m.Security {
	case SecurityTLS:
		stream = tls.Client(conn, config)
	case SecurityStartTLS:
		policy = gomail.TLSMandatory
	}
	// The response to the message is final (RFC 5321, section 4.2.5), so no RSET may turn it into a
	// failure. QQ Mail sends stray bytes after it: https://github.com/wneessen/go-mail/issues/463.
	sender, err := gomail.NewClient(m.Host, gomail.WithoutRset(), gomail.WithoutNoop(),
		gomail.WithHELO(addressLiteral(conn.LocalAddr().(*net.TCPAddr))),
		gomail.WithTimeout(mailTimeout), gomail.WithTLSConfig(config), gomail.WithTLSPolicy(policy),
		gomail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return stream, nil }))
	if err != nil {
		return nil, err
	}
	client, err := sender.DialToSMTPClientWithContext(ctx)
	return &smtpSession{conn: conn, sender: sender, client: client}, err
}

// addressLiteral returns the name with which a client at local greets. RFC 5321, section 4.1.4, asks
// for that unless the client has a name in the DNS, which the host names of most nodes are not.
func addressLiteral(local *net.TCPAddr) string {
	if local.IP.To4() == nil {
		return "[IPv6:" + local.IP.String() + "]"
	}
	return "[" + local.IP.String() + "]"
}

// quit ends the session. Its errors are ignored, because the outcome of the message is known.
func (s *smtpSession) quit() {
	_ = s.conn.SetDeadline(time.Now().Add(quitTimeout))
	_ = s.client.Quit()
}

// mechanisms returns the authentication mechanisms to try, in order. Without TLS, it omits those that
// reveal the password.
func (m *Mailer) mechanisms() []string {
	if m.OAuth != nil {
		return []string{"XOAUTH2"}
	}
	all := []string{"SCRAM-SHA-256", "SCRAM-SHA-1", "CRAM-MD5"}
	if m.Security != SecurityNone {
		all = append(all, "PLAIN", "LOGIN", "SCRAM-SHA-256-PLUS", "SCRAM-SHA-1-PLUS")
	}
	all = append(all, "NTLM")
	// A failed login before each message would get this machine banned.
	if known := m.workingMechanism.Load(); known != nil {
		all = slices.DeleteFunc(all, func(name string) bool { return name == *known })
		return slices.Insert(all, 0, *known)
	}
	return all
}

// login authenticates with the first of mechanisms that the server offers. It does nothing if there is
// no user.
func (m *Mailer) login(s *smtpSession, mechanisms []string) error {
	if m.User == "" {
		return nil
	}
	_, list := s.client.Extension("AUTH")
	offered := strings.Fields(strings.ToUpper(list))
	i := slices.IndexFunc(mechanisms, func(name string) bool { return slices.Contains(offered, name) })
	if i < 0 {
		return m.explainNoMechanism(s, offered)
	}
	auth, err := m.authFor(s, mechanisms[i])
	if err == nil {
		err = s.client.Auth(auth)
	}
	if err != nil {
		return &loginError{mechanisms[i], err}
	}
	m.workingMechanism.Store(&mechanisms[i])
	return nil
}

// authFor returns the implementation of one of the results of mechanisms.
func (m *Mailer) authFor(s *smtpSession, mechanism string) (smtp.Auth, error) {
	switch mechanism {
	case "XOAUTH2":
		return smtp.XOAuth2Auth(m.User, m.Password), nil
	case "SCRAM-SHA-256":
		return smtp.ScramSHA256Auth(m.User, m.Password), nil
	case "SCRAM-SHA-1":
		return smtp.ScramSHA1Auth(m.User, m.Password), nil
	case "SCRAM-SHA-256-PLUS":
		state, err := s.client.GetTLSConnectionState()
		return smtp.ScramSHA256PlusAuth(m.User, m.Password, state), err
	case "SCRAM-SHA-1-PLUS":
		state, err := s.client.GetTLSConnectionState()
		return smtp.ScramSHA1PlusAuth(m.User, m.Password, state), err
	case "CRAM-MD5":
		return smtp.CRAMMD5Auth(m.User, m.Password), nil
	case "PLAIN":
		return smtp.PlainAuth("", m.User, m.Password, m.Host, false), nil
	case "LOGIN":
		return smtp.LoginAuth(m.User, m.Password, m.Host, false), nil
	case "NTLM":
		return smtp.NTLMAuth(m.User, m.Password, ""), nil
	}
	return nil, fmt.Errorf("unknown mechanism %q", mechanism)
}
